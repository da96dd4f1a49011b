/** The commands of MinIO's client with which set-up containers prepare a server. */
import { sleep } from "../../../_internal/time.ts";
import { ANONYMOUS_LEVELS, parseXml, withAnonymousLevel } from "../../../kv/s3/internal.ts";
import type { Process, Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure } from "../errors.ts";
import { aliasOf, saveAlias } from "./_aliases.ts";
import { cat, cp, mirror } from "./_copy.ts";
import { Refusal, Remote } from "./_remote.ts";
import { type McCall, type McCommand, readMcCall } from "./syntax.ts";

const READY_POLL_MS = 500;
const POLICY = { policy: "" };

/** Turns one refusal into `undefined`. */
function unless<Result>(code: string, result: Promise<Result>): Promise<Result | undefined> {
  return result.catch((error) =>
    error instanceof Refusal && error.code === code ? undefined : Promise.reject(error)
  );
}

function bucketOf(process: Process, path: string): Remote {
  const remote = Remote.require(process, path);
  if (remote.bucket === "") throw new Failure(`${path} names no bucket`);
  return remote;
}

async function setAlias(process: Process, { operands, options }: McCall): Promise<void> {
  const [name, url, accessKey = "", secretKey = ""] = operands as [string, string, ...string[]];
  const alias = aliasOf(url, accessKey, secretKey);

  // Scripts repeat this command until the server is up.
  if (!options.has("api") && accessKey !== "") await new Remote(process, alias).send("HEAD");
  saveAlias(process, name, alias);
  await process.stdout.write(`Added ${name}.\n`);
}

async function ready(process: Process, { operands }: McCall): Promise<void> {
  const { guest, signal, stdout } = process;
  const server = Remote.require(process, operands[0]!);
  for (;;) {
    try {
      await server.send("HEAD");
      break;
    } catch (error) {
      // A server that refuses the credentials is up all the same.
      if (error instanceof Refusal) break;
      if (!(error instanceof Failure) || guest.ports.length > 0) throw error;
    }
    await sleep(READY_POLL_MS, { signal });
    signal.throwIfAborted();
  }
  await stdout.write(`The cluster '${operands[0]}' is ready\n`);
}

async function enableVersioning(
  process: Process,
  { operands }: Pick<McCall, "operands">,
): Promise<void> {
  const body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  await bucketOf(process, operands[0]!).at("").send("PUT", { query: { versioning: "" }, body });
}

async function mb(process: Process, { operands, options }: McCall): Promise<void> {
  const region = options.get("region")?.replace(/[<&]/g, "");
  const location = `<LocationConstraint>${region}</LocationConstraint>`;
  const body = region ? `<CreateBucketConfiguration>${location}</CreateBucketConfiguration>` : "";

  for (const path of operands) {
    const target = bucketOf(process, path);
    const created = target.at("").send("PUT", { body });
    const mayExist = options.has("ignore-existing") || target.key !== "";
    await (mayExist ? unless("BucketAlreadyOwnedByYou", created) : created);

    if (target.key !== "") await target.at(target.key.replace(/\/?$/, "/")).send("PUT");
    if (options.has("with-versioning")) await enableVersioning(process, { operands: [path] });
    await process.stdout.write(`Created the bucket ${path}.\n`);
  }
}

async function removeAll(target: Remote): Promise<void> {
  for await (const object of target.list(true)) {
    await target.at(object.key).send("DELETE");
  }
}

async function rb(process: Process, { operands, options }: McCall): Promise<void> {
  for (const path of operands) {
    const bucket = bucketOf(process, path);
    if (bucket.key !== "") throw new Failure(`${path} is not a bucket`);
    if (options.has("force")) await removeAll(bucket);
    await bucket.send("DELETE");
  }
}

async function rm(process: Process, { operands, options }: McCall): Promise<void> {
  const isRecursive = options.has("recursive");
  if (isRecursive && !options.has("force")) throw new Failure("--recursive needs --force");

  for (const path of operands) {
    const target = bucketOf(process, path);
    if (isRecursive) await removeAll(target);
    else if (target.key === "") throw new Failure(`${path} is a bucket, which needs --recursive`);
    else await target.send("DELETE");
  }
}

async function setAnonymous(process: Process, { operands }: McCall): Promise<void> {
  const [level, path] = operands as [string, string];
  if (!ANONYMOUS_LEVELS.includes(level)) {
    throw new Failure(`the level must be one of ${ANONYMOUS_LEVELS.join(", ")}`);
  }
  const target = bucketOf(process, path);
  const bucket = target.at("");

  const before = await unless("NoSuchBucketPolicy", bucket.send("GET", { query: POLICY }));
  const body = withAnonymousLevel(before, target.bucket, target.key.replace(/\*$/, ""), level);
  await bucket.send(body === undefined ? "DELETE" : "PUT", { query: POLICY, body: body ?? "" });
  await process.stdout.write(`Anonymous access to ${path} is ${level}.\n`);
}

async function setPolicy(process: Process, { operands }: McCall): Promise<void> {
  const [file, path] = operands as [string, string];
  const body = decode(process.files.read(file));
  await bucketOf(process, path).at("").send("PUT", { query: POLICY, body });
}

async function ls(process: Process, { operands, options }: McCall): Promise<void> {
  const print = (time = "", size = "0", name = "") =>
    process.stdout.write(
      `[${time.slice(0, 19).replace("T", " ")} UTC] ${size.padStart(6)}B ${name}\n`,
    );

  for (const path of operands) {
    const target = Remote.require(process, path);
    if (target.bucket === "") {
      const root = parseXml(await target.send("GET"), "ListAllMyBucketsResult");
      for (const bucket of root.child("Buckets")!.children) {
        await print(bucket.textOf("CreationDate"), "0", `${bucket.textOf("Name")}/`);
      }
      continue;
    }

    const folderLength = target.key.lastIndexOf("/") + 1;
    for await (const entry of target.list(options.has("recursive"))) {
      const name = entry.key;
      await print(entry.time, String(entry.sizeBytes), name.slice(folderLength));
    }
  }
}

async function stat(process: Process, { operands }: McCall): Promise<void> {
  for (const path of operands) {
    await Remote.require(process, path).send("HEAD");
    await process.stdout.write(`Name: ${path}\n`);
  }
}

type Run = (process: Process, call: McCall) => void | Promise<void>;

const COMMANDS: Readonly<Record<McCommand, readonly [leastOperands: number, run: Run]>> = {
  setAlias: [2, setAlias],
  removeAlias: [1, (process, { operands }) => saveAlias(process, operands[0]!, undefined)],
  setAnonymous: [2, setAnonymous],
  setPolicy: [2, setPolicy],
  enableVersioning: [1, enableVersioning],
  cat: [1, cat],
  cp: [2, cp],
  ls: [1, ls],
  mb: [1, mb],
  mirror: [2, mirror],
  rb: [1, rb],
  ready: [1, ready],
  rm: [1, rm],
  stat: [1, stat],
};

export const mc: Program = async (process) => {
  const call = readMcCall(process.args);
  const [leastOperands, run] = COMMANDS[call.command];
  if (call.operands.length < leastOperands) throw new Failure("too few arguments");
  await run(process, call);
};
