/** Starts a master process. With PROMOTABLE=true, it starts a node that can also act as a secondary. */

import './survive-hangup';
import { masterValues } from '#master/config';
import { MASTER } from '#master/role';
import { openNode } from '#node/opening';
import { printConfigIfAsked } from '#process/config/shown';
import { EXIT } from '#process/exit-codes';
import { reloadFiles } from '#process/file-watch';
import { runProcess } from '#process/lifecycle';
import { refuseOldNode } from '#process/version';
import { isPromotable, promotableValues } from '#promotable/config';
import { openPromotable } from '#promotable/opening';

refuseOldNode(EXIT.config);
process.on('SIGHUP', reloadFiles);

void runProcess(async (handle) => {
  if (printConfigIfAsked(() => (isPromotable() ? promotableValues('master') : masterValues()))) return null;
  return isPromotable() ? openPromotable(handle, 'master') : openNode(handle, MASTER);
});
