/** The commands of `mc` that copy: `cp`, `mv`, `mirror`, `cat` and `pipe`. */
import { matchesGlob } from "../_patterns.ts";
import type { Process } from "../_process.ts";
import { Failure } from "../errors.ts";
import { findAlias } from "./_aliases.ts";
import { type McContext, report } from "./_output.ts";
import {
  compareFolders,
  contentOf,
  type Fields,
  LocalPlace,
  typeField,
  writeContent,
} from "./_place.ts";
import { Remote, unless } from "./_remote.ts";

const DEFAULT_TYPE = { "content-type": "application/octet-stream" };
const STANDARD_FIELD =
  /^(?:content-(?:type|disposition|encoding|language)$|cache-control$|expires$|x-amz-)/;

type End = Remote | LocalPlace;

function endOf(process: Process, path: string): End {
  // In a server's container any name may be an alias, but a name alone is more likely a new file.
  const mayBeRemote = path.includes("/") || findAlias(process, path) !== undefined;
  return (mayBeRemote && Remote.find(process, path)) || new LocalPlace(process.files, path);
}

/** The original would take a mistyped alias for a folder, and copy files there without a word. */
function targetOf(process: Process, path: string, source: End): End {
  const isUpload = source instanceof LocalPlace && !/^[./]/.test(path);
  return isUpload ? Remote.require(process, path) : endOf(process, path);
}

function labelOf(end: End): string {
  return end instanceof Remote ? `${end.bucket}/${end.key}` : end.path;
}

function headersOf({ options }: McContext): Fields {
  const headers: Record<string, string> = {};
  for (const attribute of options.get("attr")?.split(";").filter(Boolean) ?? []) {
    const [written = "", value] = attribute.split(/=(.*)/);
    if (value === undefined) throw new Failure("--attr must be NAME=VALUE;NAME=VALUE");
    const name = written.trim().toLowerCase();
    headers[STANDARD_FIELD.test(name) ? name : `x-amz-meta-${name}`] = value;
  }

  if (options.has("tags")) headers["x-amz-tagging"] = options.get("tags")!;
  if (options.has("storage-class")) headers["x-amz-storage-class"] = options.get("storage-class")!;
  return headers;
}

async function transfer(context: McContext, from: End, to: End): Promise<void> {
  const [source, target] = [labelOf(from), labelOf(to)];
  if (from.isSameAs(to)) throw new Failure(`${source} is both the source and the target`);

  const given = headersOf(context);
  const { headers, body } = await from.read();
  await to.write({ headers: { ...DEFAULT_TYPE, ...headers, ...given }, body });
  if (context.command === "mv") await from.remove();
  await report(context, `${source} -> ${target}`, { source, target });
}

export async function cp(context: McContext): Promise<void> {
  const { process, operands, options } = context;
  const paths = operands.slice(0, -1);
  const targetPath = operands.at(-1)!;
  const target = targetOf(process, targetPath, endOf(process, paths[0]!));
  const isFolder = targetPath.endsWith("/") || await target.isFolder();
  if (paths.length > 1 && !isFolder) throw new Failure(`${targetPath} is not a folder`);

  for (const path of paths) {
    if (path === "/dev/null") throw new Failure(`${path} is not a regular file`);
    const source = endOf(process, path);
    if (await source.isFile()) {
      const keepsName = isFolder || options.has("recursive");
      await transfer(context, source, keepsName ? target.child(source.name) : target);
      continue;
    }

    const files = options.has("recursive") ? await Array.fromAsync(source.walk()) : [];
    if (files.length === 0) {
      if (!await source.isFolder()) throw new Failure(`${path} does not exist`);
      const problem = `the folder ${path} ${
        options.has("recursive") ? "is empty" : "needs --recursive"
      }`;
      if (paths.length === 1) throw new Failure(problem);
      await process.stderr.write(`mc: ${problem}\n`);
    }

    // With a slash at its end, a folder stands for its contents.
    const folder = path.endsWith("/") ? target : target.child(source.name);
    for (const file of files) await transfer(context, source.child(file), folder.child(file));
  }
}

export async function mirror(context: McContext): Promise<void> {
  const { process, operands: [from = "", to = ""], options } = context;
  const source = endOf(process, from);
  const target = targetOf(process, to, source);
  if (!await source.isFolder()) throw new Failure(`${from} is not a folder`);

  if (target instanceof Remote && target.bucket === "") {
    const names = source instanceof Remote
      ? (await Array.fromAsync(source.walk())).map((path) => path.split("/")[0]!)
      : process.files.list(from);
    for (const name of new Set(names)) {
      if (!await source.child(name).isFolder()) continue;
      await unless(
        "BucketAlreadyOwnedByYou",
        target.child(name).createBucket(options.get("region")),
      );
    }
  }

  for await (const { path, state } of compareFolders(source, target)) {
    if (options.all("exclude").some((pattern) => matchesGlob(pattern, path))) continue;
    if (state === "extra") {
      if (options.has("remove")) await target.child(path).remove();
    } else if (state === "missing" || options.has("overwrite") || options.has("force")) {
      await transfer(context, source.child(path), target.child(path));
    } else {
      await process.stderr.write(`mc: ${path} differs, and is kept without --overwrite\n`);
    }
  }
}

export async function cat({ process, operands }: McContext): Promise<void> {
  for (const path of operands) {
    await writeContent(await endOf(process, path).read(), process.stdout);
  }
}

export async function pipe(context: McContext): Promise<void> {
  const { process, operands: [path = ""] } = context;
  if (path.endsWith("/")) throw new Failure(`${path} is a folder`);

  const headers = { ...DEFAULT_TYPE, ...typeField(path), ...headersOf(context) };
  await Remote.requireBucket(process, path).write(await contentOf(process.stdin, headers));
}
