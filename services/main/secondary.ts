/** Starts a secondary process. With PROMOTABLE=true, it starts a node that can also be elected master. */

import './survive-hangup';
import { openNode } from '#node/opening';
import { printConfigIfAsked } from '#process/config/shown';
import { EXIT } from '#process/exit-codes';
import { reloadFiles } from '#process/file-watch';
import { runProcess } from '#process/lifecycle';
import { refuseOldNode } from '#process/version';
import { isPromotable, promotableValues } from '#promotable/config';
import { openPromotable } from '#promotable/opening';
import { secondaryValues } from '#secondary/config';
import { SECONDARY } from '#secondary/role';

refuseOldNode(EXIT.config);
process.on('SIGHUP', reloadFiles);

void runProcess(async (handle) => {
  if (printConfigIfAsked(() => (isPromotable() ? promotableValues('secondary') : secondaryValues()))) return null;
  return isPromotable() ? openPromotable(handle, 'secondary') : openNode(handle, SECONDARY);
});
