/**
 * Differences between operating systems.
 *
 * @deprecated These are the package's own helpers. They keep working, but get no additions.
 * @internal
 * @module
 */
export {
  absolutePath,
  homeFolder,
  isWindows,
  onStopSignal,
  replaceFile,
  type SignalActions,
  syncFolder,
} from "../_internal/platform.ts";
