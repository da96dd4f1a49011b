/** Asks the compiler, with Deno's default settings, which lines of a program it refuses. */
import { temporaryFolder } from "../../_internal/testing/folders.ts";

/** Returns those of `lines` that have a type error, and throws for an error anywhere else. */
export async function refusedLines(
  flags: readonly string[],
  prelude: string,
  lines: readonly string[],
): Promise<string[]> {
  using folder = temporaryFolder();
  const path = `${folder.path}/program.ts`;
  Deno.writeTextFileSync(path, [prelude, ...lines].join("\n"));
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["check", ...flags, path],
    env: { NO_COLOR: "1" },
  }).output();

  const report = new TextDecoder().decode(stderr);
  const first = prelude.split("\n").length + 1;
  const indexes = Array.from(
    report.matchAll(/^TS\d+ \[ERROR\][^]*?^ +at (?<file>\S+?):(?<line>\d+):\d+$/gm),
    ({ groups }) => groups!["file"]!.endsWith("/program.ts") ? Number(groups!["line"]) - first : -1,
  );
  if (indexes.some((index) => index < 0) || (!success && indexes.length === 0)) {
    throw new Error(report);
  }
  return lines.filter((_, index) => indexes.includes(index));
}
