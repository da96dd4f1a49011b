/**
 * Differences between operating systems.
 *
 * @deprecated These are the package's own helpers. They keep working, but get no additions.
 * @internal
 * @module
 */
export { isWindows, syncFolderWith } from "../_internal/platform_rules.ts";
