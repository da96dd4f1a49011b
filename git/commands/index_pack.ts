/**
 * `git index-pack`: builds the index of a pack.
 *
 * @module
 */
import { type ByteString, encodeText, equalBytes, toHex } from "../_bytes.ts";
import { readFileIfAny, stat, writeFileAtomically } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { GitError } from "../errors.ts";
import type { FileObjectStore } from "../objects/file_object_store.ts";
import { LinkChecker } from "../objects/fsck.ts";
import { type ObjectId, type ObjectType, SHA1 } from "../objects/hash_algorithm.ts";
import { indexPack } from "../objects/index_pack.ts";
import type { GitObject } from "../objects/objects.ts";
import { MemorySource, WindowedFile } from "../objects/pack_file.ts";
import { formatPackIndexV1 } from "../objects/pack_index.ts";
import type { Repository } from "../repository.ts";
import { PackReceiver } from "../transport/pack_receiver.ts";
import { die } from "../verbs/context.ts";
import { objectFormat } from "./_object_format.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";

/** A thin pack with the bases that it lacks. */
function completed(repository: Repository, data: Uint8Array): Uint8Array {
  const directory = Deno.makeTempDirSync({ prefix: "index-pack-" });
  try {
    using receiver = new PackReceiver(encodeText(directory), repository.algorithm, {
      store: repository.objects,
      fsync: false,
    });
    receiver.write(data);
    return Deno.readFileSync(`${directory}/pack/pack-${receiver.finish().name}.pack`);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["v"], unread: "harmless" },
  { names: ["o"], kind: "value" },
  { names: ["keep"], kind: "optional" },
  { names: ["verify"] },
  { names: ["verify-stat"], unread: "refused" },
  { names: ["verify-stat-only"], unread: "refused" },
  { names: ["stdin"] },
  { names: ["fix-thin"] },
  { names: ["strict"], kind: "optional" },
  { names: ["fsck-objects"] },
  { names: ["check-self-contained-and-connected"] },
  { names: ["threads"], kind: "value", unread: "harmless" },
  { names: ["index-version"], kind: "value" },
  { names: ["rev-index"], unread: "harmless" },
  { names: ["max-input-size"], kind: "value" },
  { names: ["object-format"], kind: "value" },
  { names: ["progress-title"], kind: "value", unread: "harmless" },
  { names: ["show-resolving-progress"], unread: "harmless" },
  { names: ["promisor"], kind: "optional" },
];

/** `git index-pack` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const usage = "git index-pack [options] (PACK | --stdin [PACK])";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  const repository = cli.findRepository();
  const algorithm = objectFormat(o) ?? repository?.algorithm ?? SHA1;
  if (o.flag("stdin") && o.given("object-format")) {
    die("Cannot combine --object-format with --stdin");
  }
  const strict = o.given("strict") || o.flag("fsck-objects");
  const links = o.given("strict") || o.flag("check-self-contained-and-connected")
    ? new LinkChecker(algorithm)
    : undefined;
  const finishLinks = (): void => links?.finish((id) => repository?.objects.describe(id));
  if (o.flag("fix-thin") && !o.flag("stdin")) die("--fix-thin works only with --stdin");
  const name = o.rest[0];
  const maxSize = Number(o.text("max-input-size")) || Infinity;
  const checkSize = (size = 0): void => {
    if (size > maxSize) die(`The pack is larger than the limit of ${maxSize} bytes`);
  };
  if (o.flag("stdin") && name === undefined) {
    if (repository === undefined) {
      die("Cannot use --stdin here: it needs a repository, or a name for the pack");
    }
    const keep = o.values.get("keep");
    const collides = collisionCheck(repository.objects);

    using receiver = new PackReceiver(repository.objects.directory, algorithm, {
      strict,
      fsync: repository.fsync,
      inspect(id, type, data) {
        collides(id, type, data);
        links?.add(id, type, data);
      },
      accept: finishLinks,
      maxSize,
      ...(o.flag("fix-thin") ? { store: repository.objects } : {}),
      ...(keep === undefined || keep === false
        ? {}
        : { keep: typeof keep === "string" ? `${keep}\n` : "" }),
    });
    for (const chunk of stdinChunks()) receiver.write(chunk);
    const result = receiver.finish();
    cli.out(`${keep === undefined ? "pack" : "keep"}\t${result.name}\n`);
    return 0;
  }
  if (name === undefined) throw usageError("", usage);
  const path = cli.fileArgument(name);
  let data: Uint8Array | undefined;
  if (o.flag("stdin")) {
    data = cli.readStdin();
    checkSize(data.length);
    if (o.flag("fix-thin") && repository !== undefined) data = completed(repository, data);
    writeFileAtomically(path, data, { mode: 0o444 });
  } else checkSize(stat(path)?.size);
  const source = data === undefined ? new WindowedFile(path) : new MemorySource(data);
  const collides = repository === undefined || o.flag("verify")
    ? undefined
    : collisionCheck(repository.objects);
  try {
    const indexed = indexPack(source, algorithm, {
      strict,
      inspect(id, type, data) {
        collides?.(id, type, data);
        links?.add(id, type, data);
      },
    });
    finishLinks();
    const version = Number(
      o.text("index-version")?.split(",")[0] ?? cli.config.int("pack.indexversion") ?? 2,
    );
    const large = o.text("index-version")?.split(",")[1];
    const bytes = version === 1
      ? formatPackIndexV1(indexed.entries, indexed.checksum, algorithm)
      : indexed.formatIndex(large === undefined ? undefined : Number(large));
    const target = o.text("o") === undefined
      ? (path.endsWith(".pack")
        ? path.replace(/\.pack$/, ".idx")
        : die(`The name of a pack must end in '.pack', unlike '${name}'`))
      : cli.fileArgument(o.text("o")!);
    if (o.flag("verify")) {
      const existing = readFileIfAny(target);
      if (existing === undefined || !equalBytes(existing, bytes)) {
        die(`The index of ${name} ${existing ? "does not match the pack" : "is missing"}`);
      }
      return 0;
    }
    writeFileAtomically(target, bytes, { mode: 0o444 });
    for (const extension of ["keep", "promisor"]) {
      const note = o.values.get(extension);
      if (note === undefined || note === false) continue;
      const file = path.replace(/\.pack$/, `.${extension}`);
      if (stat(file) === undefined) {
        writeFileAtomically(file, typeof note === "string" ? `${note}\n` : "", { mode: 0o600 });
      }
    }
    cli.out(`${toHex(indexed.checksum)}\n`);
  } finally {
    source.close();
  }
  return 0;
}

/** Standard input in pieces. */
function* stdinChunks(): Generator<Uint8Array> {
  const chunk = new Uint8Array(1 << 20);
  for (let n = currentProcess().read(chunk); n !== null; n = currentProcess().read(chunk)) {
    yield chunk.subarray(0, n);
  }
}

/** Fails when an object that comes has the id of another one that is known. */
function collisionCheck(
  store: FileObjectStore,
): (id: ObjectId, type: ObjectType, data: Uint8Array) => void {
  // A look at the disk for each object would cost more than all the rest.
  const loose = new Set(store.looseIds());
  return (id, type, data) => {
    if (store.packed(id) === undefined && !loose.has(id)) return;
    let known: GitObject | undefined;
    try {
      known = store.read(id);
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      die(`Cannot compare ${id} with the stored object, which is damaged`);
    }
    if (known === undefined || known.type !== type || !equalBytes(known.data, data)) {
      die(`The pack has an object with the ID ${id}, but with other content than the stored one`);
    }
  };
}
