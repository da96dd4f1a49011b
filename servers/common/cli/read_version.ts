import { UsageError } from "../../../_internal/cli/command_line.ts";
import { versionRule, type Versions } from "../versions.ts";

/** Reads a flag that names one of a server's versions. */
export function readVersion(
  flag: string,
  text: string | undefined,
  versions: Versions,
): string | undefined {
  const { test, expected } = versionRule(versions);
  if (text === undefined || test(text)) return text;
  throw new UsageError(`--${flag} needs ${expected}, not "${text}".`);
}
