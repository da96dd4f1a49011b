/**
 * `git bugreport`: starts a report with the facts about this installation.
 *
 * @module
 */
import { runtimeName } from "../../_internal/runtime.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { directoryName, joinPath, listDirectory, makeDirectories, writeFile } from "../_files.ts";
import { currentTime, formatDate, parseDateStyle } from "../text/date.ts";
import { outputOf } from "../verbs/nested.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git bugreport` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    [
      { names: ["o", "output-directory"], kind: "value" },
      { names: ["s", "suffix"], kind: "value" },
    ],
    "git bugreport [options]",
  );
  const suffix = formatDate(
    currentTime(cli.env),
    "+0000",
    parseDateStyle(`format-local:${o.text("suffix") ?? "%Y-%m-%d-%H%M"}`),
  );
  const name = joinPath(o.text("output-directory") ?? "", `git-bugreport-${suffix}.txt`);
  const directory = cli.findRepository() &&
    (cli.config.get("core.hookspath") ?? `${cli.repo.paths.commonDir}/hooks`);
  const hooks = (directory ? listDirectory(directory) : []).map(({ name }) => name).filter((name) =>
    !name.includes(".") && cli.hookPath(name)
  );
  const path = cli.fileArgument(name);
  makeDirectories(directoryName(path));
  writeFile(
    path,
    `Steps to reproduce:\n\nExpected:\n\nActual:\n\n[System Info]\n${await outputOf(cli, [
      "version",
    ])}groundwork on ${runtimeName()}, ${Deno.build.target}\n\n[Enabled Hooks]\n${
      joinLines(hooks.sort())
    }`,
    { createNew: true },
  );
  cli.err(`Wrote the report to '${name}'\n`);
  cli.edit(path);
  return 0;
}
