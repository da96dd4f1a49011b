/**
 * `git update-server-info`: the lists of refs and packs that a plain file server needs.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import {
  directoryName,
  listDirectory,
  makeDirectories,
  readTextIfAny,
  writeFileAtomically,
} from "../_files.ts";
import { peelTo } from "../objects/object_store.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git update-server-info` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["f", "force"] }],
    "git update-server-info [options]",
  );
  const { refs, objects, paths } = cli.repo;
  const update = (path: ByteString, lines: ByteString[]): void => {
    makeDirectories(directoryName(path));
    if (o.flag("force") || readTextIfAny(path) !== joinLines(lines)) {
      writeFileAtomically(path, joinLines(lines));
    }
  };
  update(
    `${paths.commonDir}/info/refs`,
    refs.list().filter(({ broken }) => !broken).flatMap(({ id, name }) => {
      const peeled = peelTo(objects, id, "any") ?? id;
      return [`${id}\t${name}`, ...(peeled === id ? [] : [`${peeled}\t${name}^{}`])];
    }),
  );
  update(`${objects.directory}/info/packs`, [
    ...listDirectory(`${objects.directory}/pack`).filter(({ name }) => name.endsWith(".pack")).map((
      { name },
    ) => `P ${name}`).sort(),
    "",
  ]);
  return 0;
}
