/** `mc cp`, `mc mirror` and `mc cat`. */
import { typeByExtension } from "@std/media-types";
import { posix } from "node:path";
import type { Output } from "../_io.ts";
import type { Process } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";
import { writeContent } from "./_place.ts";
import { Refusal, Remote } from "./_remote.ts";
import type { McCall } from "./syntax.ts";

/** Deeper folders are taken for a circle of links. */
const MAX_DEPTH = 64;

/** Yields the paths of the files below a folder, relative to it. */
function* filesBelow(process: Process, folder: string, below = ""): Generator<string> {
  const { files } = process;
  if (below.split("/").length > MAX_DEPTH) throw new Failure(`${folder} is nested too deeply`);

  for (const name of files.list(posix.join(folder, below))) {
    const path = posix.join(below, name);
    if (files.stat(posix.join(folder, path))?.isDirectory) yield* filesBelow(process, folder, path);
    else yield path;
  }
}

async function upload({ files, stdout }: Process, path: string, target: Remote): Promise<void> {
  const headers = {
    "content-length": String(files.stat(path)?.sizeBytes ?? 0),
    "content-type": typeByExtension(posix.extname(path)) ?? "application/octet-stream",
  };
  await target.send("PUT", { headers, body: files.stream(path) });
  await stdout.write(`${path} -> ${target.bucket}/${target.key}\n`);
}

async function download(source: Remote, output: () => Output): Promise<void> {
  if (source.key === "") throw new Failure(`${source.bucket} is a bucket, and not an object`);
  await writeContent(await source.read(), output());
}

function requireBucket(process: Process, path: string): Remote {
  const target = Remote.require(process, path);
  if (target.bucket === "") throw new Unsupported("mc with a target that has no bucket");
  return target;
}

export async function cp(process: Process, { operands, options }: McCall): Promise<void> {
  const { files } = process;
  const sources = operands.slice(0, -1);
  const targetPath = operands.at(-1)!;

  for (const path of sources) {
    const remote = Remote.find(process, path);
    if (remote !== undefined) {
      if (options.has("recursive") || Remote.find(process, targetPath) !== undefined) {
        throw new Unsupported("mc cp from a bucket, other than of an object to a file,");
      }
      const name = files.stat(targetPath)?.isDirectory ? posix.basename(remote.key) : "";
      await download(remote, () => files.open(posix.join(targetPath, name)));
      continue;
    }

    const target = requireBucket(process, targetPath);
    const info = files.stat(path);
    if (info === undefined) throw new Failure(`${path}: No such file or directory`);
    if (!info.isDirectory) {
      const isFolder = target.key === "" || target.key.endsWith("/") || sources.length > 1;
      const key = isFolder ? posix.join(target.key, posix.basename(path)) : target.key;
      await upload(process, path, target.at(key));
      continue;
    }

    if (!options.has("recursive")) {
      throw new Failure(`${path} is a folder, which needs --recursive`);
    }
    // With a slash at its end, a folder stands for its contents.
    const prefix = posix.join(target.key, path.endsWith("/") ? "" : posix.basename(path));
    for (const file of filesBelow(process, path)) {
      await upload(process, posix.join(path, file), target.at(posix.join(prefix, file)));
    }
  }
}

export async function mirror(process: Process, { operands, options }: McCall): Promise<void> {
  const [folder, targetPath] = operands as [string, string];
  if (Remote.find(process, folder) !== undefined) throw new Unsupported("mc mirror from a bucket");
  if (!process.files.stat(folder)?.isDirectory) throw new Failure(`${folder} is not a folder`);
  const target = requireBucket(process, targetPath);

  for (const file of filesBelow(process, folder)) {
    const object = target.at(posix.join(target.key, file));
    const isKept = !options.has("overwrite") && await object.send("HEAD").then(
      () => true,
      (error) => error instanceof Refusal ? false : Promise.reject(error),
    );
    if (!isKept) await upload(process, posix.join(folder, file), object);
  }
}

export async function cat(process: Process, { operands }: McCall): Promise<void> {
  for (const path of operands) await download(Remote.require(process, path), () => process.stdout);
}
