/** The commands of `mc` that show objects: `ls`, `find`, `stat` and `du`. */
import { posix } from "node:path";
import { systemClock } from "../../../_internal/time.ts";
import { matchesGlob } from "../_patterns.ts";
import { Failure } from "../errors.ts";
import { type McContext, report, scaleSize, shortTime } from "./_output.ts";
import { type Entry, Remote } from "./_remote.ts";

const METADATA = /^(?:content-(?!length)|cache-control|x-amz-meta-)/;

function sizeText(sizeBytes: number, separator = ""): string {
  const [amount, unit] = scaleSize(sizeBytes);
  return `${amount.toFixed(unit === "B" || amount >= 10 ? 0 : 1)}${separator}${unit}`;
}

function totalBytes(entries: readonly Entry[]): number {
  return entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Yields the entries that begin with a path. Their keys are relative to its last slash. */
async function* entriesAt(target: Remote, isRecursive: boolean): AsyncGenerator<Entry> {
  if (target.bucket !== "") {
    const start = target.key.lastIndexOf("/") + 1;
    for await (const entry of target.list(isRecursive)) {
      yield { ...entry, key: entry.key.slice(start) };
    }
    return;
  }

  for (const bucket of await target.buckets()) {
    if (!isRecursive) {
      yield { ...bucket, key: `${bucket.key}/` };
      continue;
    }
    for await (const entry of target.child(bucket.key).list(true)) {
      yield { ...entry, key: `${bucket.key}/${entry.key}` };
    }
  }
}

function membersOf({ key, time, sizeBytes, etag }: Entry) {
  const lastModified = time ?? new Date(systemClock.now()).toISOString();
  const type = /[^/]$/.test(key) ? "file" : "folder";
  return { type, lastModified, size: sizeBytes, key: key || "/", etag };
}

/** A folder stands for its contents, also without a slash. */
async function contentsOf(target: Remote, isRecursive: boolean): Promise<Entry[]> {
  return await Array.fromAsync(
    entriesAt(await target.isFolder() ? target.child("") : target, isRecursive),
  );
}

export async function ls(context: McContext, path: string): Promise<void> {
  const { process, options } = context;
  const entries = await contentsOf(Remote.require(process, path), options.has("recursive"));
  for (const members of entries.map(membersOf)) {
    const { lastModified, size, key, etag } = members;
    const name = etag === "" ? key : `STANDARD ${key}`;
    await report(
      context,
      `[${shortTime(lastModified)} UTC]${sizeText(size).padStart(7)} ${name}`,
      members,
    );
  }
  if (!options.has("summarize")) return;

  const totalSize = totalBytes(entries);
  const text = `\nTotal Size: ${sizeText(totalSize, " ")}\nTotal Objects: ${entries.length}`;
  await report(context, text, { totalObjects: entries.length, totalSize });
}

export async function du(context: McContext, path: string): Promise<void> {
  const entries = await contentsOf(Remote.require(context.process, path), true);
  const objects = entries.filter(({ etag }) => etag !== "").length;
  const size = totalBytes(entries);
  const prefix = path.replace(/^[^/]*\/?|\/$/g, "");
  const text = `${sizeText(size)}\t${objects} object${objects === 1 ? "" : "s"}\t${prefix}`;
  await report(context, text, { prefix, size, objects });
}

export async function find(context: McContext, path: string): Promise<void> {
  const target = Remote.require(context.process, path);
  if (!await target.isFolder() && !await target.isFile()) {
    throw new Failure(`${path} does not exist`);
  }

  const folder = /[^/]$/.test(target.key) ? posix.dirname(path) : path;
  const pattern = context.options.get("name") ?? "*";
  for await (const entry of entriesAt(target, true)) {
    const key = posix.join(folder, entry.key);
    const matches = matchesGlob(pattern, posix.basename(key)) ||
      entry.key.split("/").includes(pattern);
    if (matches) await report(context, key, { ...membersOf(entry), key });
  }
}

async function describe(context: McContext, target: Remote, name: string): Promise<boolean> {
  const headers = name.endsWith("/") ? {} : await target.head();
  if (headers === undefined) return false;

  const etag = headers["etag"]?.replaceAll('"', "");
  const size = Number(headers["content-length"] ?? 0);
  const type = etag === undefined ? "folder" : "file";
  const metadata = Object.entries(headers).filter(([field]) => METADATA.test(field))
    .map(([field, value]) => [field.replace(/\b[a-z]/g, (letter) => letter.toUpperCase()), value]);
  const lines = [
    `Name      : ${name}`,
    ...etag === undefined ? [] : [`Size      : ${sizeText(size, " ")}`, `ETag      : ${etag}`],
    `Type      : ${type}`,
    ...metadata.map(([field, value]) => `  ${field}: ${value}`),
  ];
  await report(context, `${lines.join("\n")}\n`, {
    name,
    size,
    etag,
    type,
    metadata: Object.fromEntries(metadata),
  });
  return true;
}

export async function stat(context: McContext, path: string): Promise<void> {
  const target = Remote.require(context.process, path);
  const isRecursive = context.options.has("recursive");
  const isOne = target.bucket !== "" && !path.endsWith("/") && !isRecursive;
  if (isOne && await describe(context, target, target.name)) return;

  const entries = await Array.fromAsync(entriesAt(target, isRecursive));
  if (entries.length === 0 && target.bucket !== "") {
    throw new Failure(`${path} does not exist, or is empty`);
  }
  const folder = target.at(target.key.slice(0, target.key.lastIndexOf("/") + 1));
  for (const { key } of entries) await describe(context, folder.child(key), key || "/");
}
