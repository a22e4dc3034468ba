// ws uses the optional addon bufferutil if it can be loaded. Next.js replaces the missing addon by an empty module, with
// which ws cannot send. This module makes ws do without the addon, until bundled.mts restores the variable.

const unset = process.env.WS_NO_BUFFER_UTIL === undefined;
if (unset) process.env.WS_NO_BUFFER_UTIL = "1";

export function restoreEnvironment(): void {
  if (unset) delete process.env.WS_NO_BUFFER_UTIL;
}
