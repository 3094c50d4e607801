/** A secondary's process. With PROMOTABLE=true it is the process of a node that may also lead. */

import { openNode } from '#node/opening';
import { printsConfig } from '#process/config/shown';
import { reloadFiles } from '#process/file-watch';
import { runProcess } from '#process/lifecycle';
import { isPromotable, promotableValues } from '#promotable/config';
import { openPromotable } from '#promotable/opening';
import { secondaryValues } from '#secondary/config';
import { SECONDARY } from '#secondary/role';

process.on('SIGHUP', reloadFiles);

void runProcess(async (handle) => {
  if (printsConfig(() => (isPromotable() ? promotableValues('secondary') : secondaryValues()))) return null;
  return isPromotable() ? openPromotable(handle, 'secondary') : openNode(handle, SECONDARY);
});
