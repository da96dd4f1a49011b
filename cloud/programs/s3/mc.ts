/** The commands of MinIO's client with which set-up containers prepare a server. */
import { sleep } from "../../../_internal/time.ts";
import type { Program } from "../_process.ts";
import { Failure } from "../errors.ts";
import { aliasOf, findAlias, saveAlias, savedAliases } from "./_aliases.ts";
import { ADMIN_COMMANDS } from "./_mc_admin.ts";
import { cat, cp, mirror, pipe } from "./_mc_copy.ts";
import { du, find, ls, stat } from "./_mc_listings.ts";
import { SETTING_COMMANDS, setVersioning } from "./_mc_settings.ts";
import { type McContext, report } from "./_output.ts";
import { Refusal, Remote, unless } from "./_remote.ts";
import { type McCommand, readMcCall } from "./syntax.ts";

const READY_POLL_MS = 500;

type Command = (context: McContext) => Promise<number | void>;

/** Runs a step, and returns its exit code, which is 1 for all failures. */
async function attempt(context: McContext, step: Command): Promise<number> {
  try {
    return await step(context) ?? 0;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const { message } = error;
    if (context.options.has("json")) {
      await report(context, "", { status: "error", error: { message } });
    } else await context.process.stderr.write(`mc: ${message}\n`);
    return 1;
  }
}

/** Returns a command that goes on to its next operand after a failure. */
function forEachPath(run: (context: McContext, path: string) => Promise<void>): Command {
  return async (context) => {
    let exitCode = 0;
    for (const path of context.operands) {
      exitCode |= await attempt(context, () => run(context, path));
    }
    return exitCode;
  };
}

async function setAlias(context: McContext): Promise<void> {
  const { process, operands: [name = "", url = "", accessKey = "", secretKey = ""], options } =
    context;
  const alias = aliasOf(url, accessKey, secretKey);

  // Scripts repeat this command until the server is up.
  if (!options.has("api") && accessKey !== "") {
    await unless("AccessDenied", new Remote(process, alias).send("GET"));
  }
  saveAlias(process, name, alias);
  await report(context, `Added ${name}.`, { alias: name });
}

async function listAliases(context: McContext): Promise<void> {
  const { process, operands } = context;
  for (const name of operands.length > 0 ? operands : savedAliases(process).keys()) {
    const alias = findAlias(process, name);
    if (alias === undefined) throw new Failure(`there is no alias ${name}`);
    const URL = `http://${alias.host}:${alias.port}`;
    await report(context, `${name}\n  URL       : ${URL}`, { alias: name, URL });
  }
}

async function removeAlias(context: McContext): Promise<void> {
  const { process, operands: [name = ""] } = context;
  // The original has these from the start.
  const isPreset = ["gcs", "local", "play", "s3"].includes(name);
  if (!isPreset && !Remote.find(process, name)) throw new Failure(`there is no alias ${name}`);

  saveAlias(process, name, undefined);
  await report(context, `Removed ${name}.`, { alias: name });
}

async function ready(context: McContext): Promise<void> {
  const { process, operands: [name = ""], options } = context;
  const { guest, signal } = process;
  const server = Remote.require(process, name);
  for (;;) {
    try {
      await server.send("HEAD");
      break;
    } catch (error) {
      // A server that refuses the credentials is up all the same.
      if (error instanceof Refusal) break;
      if (!(error instanceof Failure) || guest.ports.length > 0 || options.has("count")) {
        throw error;
      }
    }
    await sleep(READY_POLL_MS, { signal });
    signal.throwIfAborted();
  }

  const text = context.command === "ping" ? `${name} status=ok` : `The cluster '${name}' is ready`;
  await report(context, text, { healthy: true });
}

async function mb(context: McContext, path: string): Promise<void> {
  const { process, options } = context;
  const target = Remote.requireBucket(process, path);
  const created = target.createBucket(options.get("region"));
  const mayExist = options.has("ignore-existing") || target.key !== "";
  await (mayExist ? unless("BucketAlreadyOwnedByYou", created) : created);

  if (target.key !== "") await target.child("").send("PUT");
  if (options.has("with-versioning")) await setVersioning(target.at(""), "Enabled");
  await report(context, `Created the bucket ${path}.`, { bucket: path });
}

/** Returns the target of a removal, or all buckets if it is the server. */
async function removalTargets({ process, options }: McContext, path: string): Promise<Remote[]> {
  const target = Remote.require(process, path);
  if (target.bucket !== "") return [target];

  if (!options.has("dangerous") || !options.has("force")) {
    throw new Failure(`${path} stands for all buckets, which needs --dangerous and --force`);
  }
  return (await target.buckets()).map(({ key }) => target.child(key));
}

async function rb(context: McContext, path: string): Promise<void> {
  for (const bucket of await removalTargets(context, path)) {
    if (bucket.key !== "") throw new Failure(`${path} is not a bucket`);
    if (context.options.has("force")) {
      if (await bucket.head() === undefined) continue;
      for (const { key, versionId } of await Array.fromAsync(bucket.versions())) {
        await bucket.at(key).remove(versionId);
      }
    }

    await bucket.send("DELETE");
    await report(context, `Removed the bucket ${bucket.name}.`, { bucket: bucket.name });
  }
}

async function rm(context: McContext, path: string): Promise<void> {
  const { options } = context;
  const isRecursive = options.has("recursive");
  const hasVersions = options.has("versions");
  if ((isRecursive || hasVersions) && !options.has("force")) {
    throw new Failure("--recursive and --versions need --force");
  }

  for (const target of await removalTargets(context, path)) {
    const remove = async (key: string, versionId?: string) => {
      await target.at(key).remove(versionId);
      await report(context, `Removed ${target.bucket}/${key}.`, { key });
    };
    if (!isRecursive && !hasVersions) {
      if (await target.head() === undefined) throw new Failure(`${path} does not exist`);
      await remove(target.key);
      continue;
    }

    const entries = await Array.fromAsync(hasVersions ? target.versions() : target.list(true));
    for (const { key, versionId } of entries) {
      if (isRecursive || key === target.key) await remove(key, versionId);
    }
  }
}

const COMMANDS: Readonly<Record<McCommand, Command>> = {
  ...ADMIN_COMMANDS,
  ...SETTING_COMMANDS,
  "--version": (context) => report(context, "mc version groundwork"),
  "alias ls": listAliases,
  "alias rm": removeAlias,
  "alias set": setAlias,
  cat,
  cp,
  du: forEachPath(du),
  find: forEachPath(find),
  ls: forEachPath(ls),
  mb: forEachPath(mb),
  mirror,
  mv: cp,
  ping: ready,
  pipe,
  rb: forEachPath(rb),
  ready,
  rm: forEachPath(rm),
  stat: forEachPath(stat),
};

export const mc: Program = (process) => {
  const call = readMcCall(process.args);
  return attempt({ ...call, process }, COMMANDS[call.command]);
};
