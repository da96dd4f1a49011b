/**
 * `git prune`: removes unreachable objects.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { listDirectory, nativePath, removeFile, stat } from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { walkObjects } from "../rev_list.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";
import { objectsInUse } from "./_reachable.ts";
import { timeArgument } from "./_revision_arguments.ts";

function limitOf(cli: Cli, text: ByteString): number {
  if (text === "now" || text === "all") return Infinity;
  if (text === "never" || text === "false") return -Infinity;
  return timeArgument(cli, text);
}

const OPTIONS: OptionSpecs = [
  { names: ["n", "dry-run"] },
  { names: ["v", "verbose"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["expire"], kind: "value" },
  { names: ["exclude-promisor-objects"], unread: "ignored" },
];

/** `git prune`: removes loose objects that nothing leads to. */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const usage = "git prune [options] [--] [COMMIT_TO_KEEP...]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  const { repo } = cli;
  if (repo.config.bool("extensions.preciousobjects", false)) {
    die("Cannot delete objects: extensions.preciousObjects is set");
  }
  const limit = o.text("expire") === undefined ? Infinity : limitOf(cli, o.text("expire")!);
  const used = objectsInUse(repo);
  const extra = o.rest.map((name) =>
    cli.tryRevision(name) ?? die(`Cannot find an object named '${name}'`)
  );
  for (const object of walkObjects(repo.objects, { include: extra.map((id) => ({ id })) })) {
    used.add(object.id);
  }
  const old = (path: ByteString): boolean => {
    const time = stat(path)?.mtime?.getTime();
    return time !== undefined && time / 1000 < limit;
  };
  // Recent objects keep everything reachable from them.
  const loose: { id: ObjectId; path: ByteString }[] = [];
  const young: ObjectId[] = [];
  const root = repo.objects.directory;
  const directories = listDirectory(root).sort((a, b) => a.name < b.name ? -1 : 1);
  for (const { name, isDirectory } of directories) {
    if (!isDirectory || !/^[0-9a-f]{2}$/.test(name)) continue;
    for (const file of listDirectory(`${root}/${name}`)) {
      const path = `${root}/${name}/${file.name}`;
      if (file.name.startsWith("tmp_obj_")) {
        if (old(path)) {
          cli.out(o.flag("dry-run") ? `Deleting the leftover file ${path}\n` : "");
          if (!o.flag("dry-run")) removeFile(path);
        }
        continue;
      }
      const id = name + file.name;
      if (!/^[0-9a-f]+$/.test(file.name) || id.length !== repo.algorithm.hexSize) continue;
      if (used.has(id)) continue;
      if (old(path)) loose.push({ id, path });
      else young.push(id);
    }
  }
  if (young.length > 0 && loose.length > 0) {
    for (const id of young) {
      try {
        for (const object of walkObjects(repo.objects, { include: [{ id }] })) used.add(object.id);
      } catch { /* It leads to something that is gone already. */ }
    }
  }
  for (const { id, path } of loose) {
    if (used.has(id)) continue;
    if (o.flag("dry-run") || o.flag("verbose")) {
      cli.out(`${id} ${repo.objects.describe(id)?.type ?? "unknown"}\n`);
    }
    if (!o.flag("dry-run")) removeFile(path);
  }
  if (!o.flag("dry-run")) {
    for (const { name, isDirectory } of listDirectory(root)) {
      if (!isDirectory || !/^[0-9a-f]{2}$/.test(name)) continue;
      try {
        Deno.removeSync(nativePath(`${root}/${name}`));
      } catch { /* Objects are left in it. */ }
    }
    for (const { name } of listDirectory(`${root}/pack`)) {
      const path = `${root}/pack/${name}`;
      if (name.startsWith("tmp_") && old(path)) removeFile(path);
    }
    for (const { name } of listDirectory(root)) {
      if (name.startsWith("tmp_objdir-") && old(`${root}/${name}`)) {
        Deno.removeSync(nativePath(`${root}/${name}`), { recursive: true });
      }
    }
  }
  return 0;
}
