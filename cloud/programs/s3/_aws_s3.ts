/** `aws s3`, whose commands treat buckets like folders. */
import { posix } from "node:path";
import { matchesGlob } from "../_patterns.ts";
import { Failure } from "../errors.ts";
import { type AwsContext, describeFailure, headersOf } from "./_aws_api.ts";
import { scaleSize, shortTime } from "./_output.ts";
import { compareFolders, contentOf, LocalPlace, writeContent } from "./_place.ts";
import { Refusal, Remote } from "./_remote.ts";
import { AWS_EXIT, checkOperands } from "./aws_syntax.ts";

const SCHEME = "s3://";

type End = Remote | LocalPlace;

function remoteOf({ server }: AwsContext, path: string): Remote {
  if (!/^s3:\/\/[^/]/.test(path)) {
    throw new Failure(`"${path}" must begin with s3://BUCKET`, AWS_EXIT.argument);
  }
  return server.child(path.slice(SCHEME.length));
}

/** Returns the source and the target of a transfer. */
function endsOf(context: AwsContext): [End, End] {
  const [source, target] = context.operands.map((path) =>
    path.startsWith(SCHEME) ? remoteOf(context, path) : new LocalPlace(context.process.files, path)
  ) as [End, End];
  if (source instanceof Remote) return [source, target];

  if (target instanceof LocalPlace) {
    throw new Failure(`one of the paths must begin with ${SCHEME}`, AWS_EXIT.argument);
  }
  if (source.path !== "-" && !source.isFile() && !source.isFolder()) {
    throw new Failure(`${source.path} does not exist`, AWS_EXIT.other);
  }
  return [source, target];
}

function labelOf(end: End): string {
  if (end instanceof Remote) return `${SCHEME}${end.bucket}/${end.key}`;
  return end.path.includes("/") ? end.path : `./${end.path}`;
}

/** Applies `--exclude` and `--include`, of which the last that matches wins. */
function isSelected({ options, operands, process }: AwsContext, path: string): boolean {
  const absolute = process.files.absolute(posix.join(operands[0]!, path));
  const filter = options.given.findLast(([name, pattern]) =>
    (name === "exclude" || name === "include") &&
    matchesGlob(pattern, pattern.startsWith("/") ? absolute : path)
  );
  return filter?.[0] !== "exclude";
}

/** Takes a step unless the call is a dry run, and reports it. */
async function perform(
  { options, process }: AwsContext,
  report: string,
  step: () => void | Promise<void>,
): Promise<void> {
  if (!options.has("dryrun")) await step();
  if (options.has("quiet") || options.has("only-show-errors")) return;
  await process.stdout.write(`${options.has("dryrun") ? "(dryrun) " : ""}${report}\n`);
}

function transfer(context: AwsContext, source: End, target: End): Promise<void> {
  const isMove = context.command === "mv";
  if (isMove && source.isSameAs(target)) {
    throw new Failure(`cannot move ${labelOf(source)} to itself`, AWS_EXIT.argument);
  }

  const direction = source instanceof LocalPlace
    ? "upload"
    : target instanceof LocalPlace
    ? "download"
    : "copy";
  const report = `${isMove ? "move" : direction}: ${labelOf(source)} to ${labelOf(target)}`;
  return perform(context, report, async () => {
    const given = headersOf(context);
    const { headers, body } = await source.read();
    await target.write({ headers: { ...headers, ...given }, body });
    if (isMove) await source.remove();
  });
}

function remove(context: AwsContext, end: End): Promise<void> {
  return perform(context, `delete: ${labelOf(end)}`, () => end.remove());
}

function requireFolder(source: End): void {
  if (source instanceof LocalPlace && !source.isFolder()) {
    throw new Failure(`${source.path} is not a folder`);
  }
}

async function cp(context: AwsContext): Promise<void> {
  const { operands: [from, to], options, process } = context;
  const [source, target] = endsOf(context);
  if (from === "-") return await target.write(await contentOf(process.stdin, headersOf(context)));
  if (to === "-") return await writeContent(await source.read(), process.stdout);

  if (!options.has("recursive")) {
    const isFolder = to!.endsWith("/") ||
      (target instanceof Remote ? target.key === "" : target.isFolder());
    if (!isSelected(context, source.name)) return;
    return await transfer(context, source, isFolder ? target.child(source.name) : target);
  }

  requireFolder(source);
  for (const path of await Array.fromAsync(source.walk())) {
    if (isSelected(context, path)) await transfer(context, source.child(path), target.child(path));
  }
}

async function sync(context: AwsContext): Promise<void> {
  const [source, target] = endsOf(context);
  requireFolder(source);

  for await (const { path, state } of compareFolders(source, target)) {
    if (!isSelected(context, path)) continue;
    if (state !== "extra") await transfer(context, source.child(path), target.child(path));
    else if (context.options.has("delete")) await remove(context, target.child(path));
  }
}

async function removeBelow(context: AwsContext, folder: Remote): Promise<void> {
  for await (const { key } of folder.list(true)) {
    if (isSelected(context, key.slice(folder.key.length))) await remove(context, folder.at(key));
  }
}

async function rm(context: AwsContext): Promise<void> {
  const target = remoteOf(context, context.operands[0]!);
  if (context.options.has("recursive")) await removeBelow(context, target.child(""));
  else if (isSelected(context, target.name)) await remove(context, target);
}

function mb(context: AwsContext): Promise<void> {
  const target = remoteOf(context, context.operands[0]!);
  return perform(
    context,
    `make_bucket: ${target.bucket}`,
    () => target.createBucket(context.region),
  );
}

function rb(context: AwsContext): Promise<void> {
  const target = remoteOf(context, context.operands[0]!);
  if (target.key !== "") throw new Failure(`${labelOf(target)} is not a bucket`, AWS_EXIT.argument);

  return perform(context, `remove_bucket: ${target.bucket}`, async () => {
    if (context.options.has("force")) await removeBelow(context, target);
    await target.send("DELETE");
  });
}

function readableSize(sizeBytes: number): string {
  const [amount, unit] = scaleSize(sizeBytes);
  if (unit !== "B") return `${amount.toFixed(1)} ${unit}`;
  return amount === 1 ? "1 Byte" : `${amount} Bytes`;
}

async function ls(
  { operands: [path = ""], options, process, server }: AwsContext,
): Promise<number> {
  const print = (line: string) => process.stdout.write(`${line}\n`);
  const target = server.child(path.replace(SCHEME, ""));
  if (target.bucket === "") {
    for (const { time, key } of await server.buckets()) await print(`${shortTime(time!)} ${key}`);
    return 0;
  }

  const entries = await Array.fromAsync(target.list(options.has("recursive")));
  const objects = entries.filter(({ time }) => time !== undefined);
  const start = options.has("recursive") ? 0 : target.key.lastIndexOf("/") + 1;
  const size = options.has("human-readable") ? readableSize : String;
  for (const { key, time } of entries) {
    if (time === undefined) await print(`${"PRE".padStart(30)} ${key.slice(start)}`);
  }
  for (const { key, time, sizeBytes } of objects) {
    await print(`${shortTime(time!)} ${size(sizeBytes).padStart(10)} ${key.slice(start)}`);
  }

  if (options.has("summarize")) {
    const totalBytes = objects.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    await print(`\nTotal Objects: ${objects.length}\n   Total Size: ${size(totalBytes)}`);
  }
  return entries.length === 0 && target.key !== "" ? 1 : 0;
}

type Run = (context: AwsContext) => Promise<void>;

const CHANGES: Readonly<Record<string, readonly [operands: number, run: Run]>> = {
  cp: [2, cp],
  mb: [1, mb],
  mv: [2, cp],
  rb: [1, rb],
  rm: [1, rm],
  sync: [2, sync],
};

export async function s3(context: AwsContext): Promise<number | void> {
  const { command, operands } = context;
  if (command === "ls") return await ls(context);

  const [count, run] = CHANGES[command]!;
  checkOperands(command, operands, count);
  // Unlike all other commands, these exit with 1 when the server refuses.
  await run(context).catch((error) => {
    throw error instanceof Refusal ? new Failure(describeFailure(error)) : error;
  });
}
