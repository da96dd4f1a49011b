/** Programs that read, list and change files. */
import { posix } from "node:path";
import { FileError, type Files } from "../_files.ts";
import { readOptions } from "../_options.ts";
import { openInput, type Process, type Program } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";
import { compareNames } from "../shell/expansion.ts";

/** Goes on after a file that fails. Returns the exit code. */
async function forEachFile(
  { name, stderr }: Process,
  paths: readonly string[],
  run: (path: string) => unknown,
): Promise<number> {
  let status = 0;
  for (const path of paths) {
    try {
      await run(path);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      await stderr.write(`${name}: ${error.message}\n`);
      status = 1;
    }
  }
  return status;
}

export const cat: Program = (process) => {
  const { operands } = readOptions("cat", process);
  return forEachFile(process, operands.length > 0 ? operands : ["-"], async (path) => {
    const input = openInput(process, path);
    for (let chunk; (chunk = await input.read());) await process.stdout.write(chunk);
  });
};

export const tee: Program = async (process) => {
  const options = readOptions("tee", process);
  const copies = options.operands.map((path) =>
    path === "/dev/stderr" ? process.stderr : process.files.open(path, options.has("append"))
  );
  for (let chunk; (chunk = await process.stdin.read());) {
    for (const output of [process.stdout, ...copies]) await output.write(chunk);
  }
};

/** Returns a line of `ls -l`. Files have no owners, modes or times here, so those are always the same. */
function longLineOf(files: Files, path: string, name: string): string {
  const { isDirectory, sizeBytes = 0 } = files.stat(path) ?? {};
  return `${
    isDirectory ? "drwxr-xr-x" : "-rw-r--r--"
  } 1 root root ${sizeBytes} Jan  1  1970 ${name}`;
}

export const ls: Program = async (process) => {
  const { files, stdout } = process;
  const options = readOptions("ls", process);
  const paths = options.operands.length > 0 ? options.operands : ["."];
  const lineOf = (path: string, name: string) =>
    options.has("long") ? longLineOf(files, path, name) : name;
  const showsHidden = options.has("all") || options.has("almost-all");
  const status = await forEachFile(process, paths.toSorted(compareNames), async (path) => {
    const info = files.stat(path);
    if (info === undefined) throw new FileError(`cannot access '${path}'`, "ENOENT");
    if (!info.isDirectory || options.has("directory")) {
      return await stdout.write(`${lineOf(path, path)}\n`);
    }
    const names = files.list(path).filter((name) => showsHidden || name[0] !== ".");
    const entries = [...options.has("all") ? [".", ".."] : [], ...names.sort(compareNames)]
      .map((name) => lineOf(posix.join(path, name), name));
    const lines = [...paths.length > 1 ? [`${path}:`] : [], ...entries];
    await stdout.write(lines.map((line) => `${line}\n`).join(""));
  });
  return status === 0 ? 0 : 2;
};

export const mkdir: Program = (process) => {
  const { files } = process;
  const options = readOptions("mkdir", process);
  return forEachFile(process, options.operands, (path) => {
    if (!options.has("parents")) {
      if (files.stat(path)) throw new FileError(path, "EEXIST");
      if (!files.stat(posix.dirname(path))) throw new FileError(path, "ENOENT");
    }
    files.makeDirectory(path);
  });
};

/** Calls a function with each source of `cp` or `mv`, and the path that it is to get. */
function forEachTransfer(
  process: Process,
  sources: string[],
  run: (from: string, to: string) => Promise<void>,
): Promise<number> {
  const { files } = process;
  const target = sources.pop();
  if (target === undefined || sources.length === 0) throw new Failure("missing file operand");
  return forEachFile(process, sources, (path) => {
    const isFolder = target.endsWith("/") || files.stat(target)?.isDirectory;
    const to = isFolder ? posix.join(target, posix.basename(path)) : target;
    if (`${files.realPath(to)}/`.startsWith(posix.join(files.realPath(path), "/"))) {
      throw new Failure(`cannot put '${path}' onto itself`);
    }
    return run(path, to);
  });
}

async function copyFile(files: Files, from: string, to: string): Promise<void> {
  const bytes = files.read(from);
  await files.open(to).write(bytes);
}

async function copyTree(files: Files, source: string, target: string): Promise<void> {
  const paths = ["."];
  for (const path of paths) {
    const [from, to] = [posix.join(source, path), posix.join(target, path)];
    if (!files.stat(from)?.isDirectory) {
      await copyFile(files, from, to);
      continue;
    }
    if (files.realPath(from) !== posix.join(files.realPath(source), path)) {
      throw new Unsupported("copying a link to a directory");
    }
    files.makeDirectory(to);
    for (const name of files.list(from)) paths.push(posix.join(path, name));
  }
}

/** Fails if the sources of a copy include a server's data folder, or are what `FOLDER/*` stands for. */
function refuseServerData({ files, guest }: Process, sources: readonly string[]): void {
  const paths = sources.map((source) => posix.join(files.realPath(source), "/"));
  const isCopied = (path: string) => paths.some((source) => `${path}/`.startsWith(source));

  for (const folder of guest.hiddenDataPaths?.() ?? []) {
    const names = files.list(folder).filter((name) => !name.startsWith("."));
    // A single entry, such as dump.rdb, is more likely to be meant by its name.
    const entries = names.length > 1 ? names : ["*"];
    if (!entries.every((name) => isCopied(posix.join(folder, name)))) continue;
    throw new Failure(
      `cannot copy ${folder}: groundwork's server does not keep its data there as the original ` +
        `does. Use groundwork's "volume copy" or "volume export", or one of the server's clients`,
    );
  }
}

export const cp: Program = (process) => {
  const options = readOptions("cp", process);
  const isRecursive = options.has("recursive") || options.has("R") || options.has("archive");
  if (isRecursive) refuseServerData(process, options.operands.slice(0, -1));

  const copy = isRecursive ? copyTree : copyFile;
  return forEachTransfer(process, options.operands, (from, to) => copy(process.files, from, to));
};

export const mv: Program = (process) =>
  forEachTransfer(process, readOptions("mv", process).operands, async (from, to) => {
    if (process.files.stat(from)?.isDirectory) throw new Unsupported("mv of a directory");
    await copyFile(process.files, from, to);
    process.files.remove(from);
  });

export const mktemp: Program = (process) => {
  const options = readOptions("mktemp", process);
  const [template = "/tmp/tmp.XXXXXXXXXX"] = options.operands;
  const letters = crypto.randomUUID().replaceAll("-", "");
  const name = template.replace(/X{3,}(?=[^X/]*$)/, ({ length }) => letters.slice(-length));
  if (name === template) throw new Failure(`too few X's in template '${template}'`);

  const path = (options.has("t") ? posix.resolve("/tmp", name) : name) +
    (options.get("suffix") ?? "");
  if (options.has("directory")) process.files.makeDirectory(path);
  else process.files.open(path);
  return process.stdout.write(`${path}\n`);
};

export const realpath: Program = (process) =>
  forEachFile(
    process,
    readOptions("realpath", process).operands,
    (path) => process.stdout.write(`${process.files.realPath(path)}\n`),
  );

export const readlink: Program = (process) => {
  const options = readOptions("readlink", process);
  if (!options.has("canonicalize")) throw new Unsupported("readlink without -f");
  return realpath({ ...process, args: ["--", ...options.operands] });
};

/** Changes no owner, and accepts any path: the images' own folders are not here. */
export const chown: Program = (process) => {
  if (readOptions("chown", process).operands.length < 2) throw new Failure("missing operand");
};

/** Changes no mode, since no program here is refused for one. It fails for a missing file. */
export const chmod: Program = (process) =>
  forEachFile(process, readOptions("chmod", process).operands.slice(1), (path) => {
    if (!process.files.stat(path)) throw new FileError(`cannot access '${path}'`, "ENOENT");
  });

export const touch: Program = (process) =>
  forEachFile(
    process,
    readOptions("touch", process).operands,
    (path) => process.files.open(path, true),
  );

/** Removes only temporary directories, since a mounted one may hold a server's data. */
export const rm: Program = (process) => {
  const { files } = process;
  const options = readOptions("rm", process);
  if (options.has("recursive") && !options.operands.every((path) => files.isTemporary(path))) {
    throw new Unsupported("rm -r");
  }
  return forEachFile(process, options.operands, (path) => {
    const info = files.stat(path);
    if (info?.isDirectory && options.has("recursive")) files.removeTree(path);
    else if (info) files.remove(path);
    else if (!options.has("force")) throw new FileError(`cannot remove '${path}'`, "ENOENT");
  });
};
