/** `gzip`, `gunzip` and `zcat`. They stream, since a dump may be larger than memory. */
import zlib from "node:zlib";
import { FileError } from "../_files.ts";
import { GZIP_LEVELS, readOptions } from "../_options.ts";
import { type Process, type Program, streamInput } from "../_process.ts";
import { BATCH_BYTES, ByteReader, type Chunks, through, writeTo } from "../dump/streams.ts";
import { Failure } from "../errors.ts";

const SUFFIX = ".gz";
const DEFAULT_LEVEL = 6;
const LEVELS: ReadonlyMap<string, string> = new Map(Object.entries(GZIP_LEVELS));
const MAGIC = [0x1f, 0x8b];
/** The exit code for a file that is left alone. */
const WARNING = 2;

interface Settings {
  /** The level of compression; none to unpack. */
  readonly level: number | undefined;
  readonly destination: "file" | "stdout" | "nowhere";
  readonly isForced: boolean;
  readonly keepsSource: boolean;
}

async function* unpack(reader: ByteReader, name: string, passesOthers: boolean): Chunks {
  const start = await reader.peek(MAGIC.length);
  if (!MAGIC.every((byte, at) => start[at] === byte)) {
    if (passesOthers) return yield* reader.rest();
    const isShort = start.length < MAGIC.length;
    throw new Failure(`${name}: ${isShort ? "unexpected end of file" : "not in gzip format"}`);
  }

  try {
    yield* through(reader.rest(), zlib.createGunzip({ chunkSize: BATCH_BYTES }));
  } catch (error) {
    const { code = "" } = error as { code?: string };
    if (!code.startsWith("Z_")) throw error;
    const reason = code === "Z_BUF_ERROR" ? "unexpected end of file" : "invalid compressed data";
    throw new Failure(`${name}: ${reason}`);
  }
}

function convert(process: Process, path: string, settings: Settings): Chunks {
  const { level, isForced, destination } = settings;
  const reader = new ByteReader(streamInput(process, path));
  if (level !== undefined) {
    return through(reader.rest(), zlib.createGzip({ level, chunkSize: BATCH_BYTES }));
  }

  // `zcat -f` reads a file whether it is compressed or not.
  const passesOthers = isForced && (destination !== "file" || path === "-");
  return unpack(reader, path === "-" ? "stdin" : path, passesOthers);
}

/** Puts the converted file in the place of the given one. */
async function replace(process: Process, path: string, settings: Settings): Promise<void> {
  const { files } = process;
  const isUnpacking = settings.level === undefined;
  if (isUnpacking && !path.endsWith(SUFFIX)) {
    throw new Failure(`${path}: unknown suffix -- ignored`, WARNING);
  }
  if (!isUnpacking && path.endsWith(SUFFIX) && !settings.isForced) {
    throw new Failure(`${path} already has ${SUFFIX} suffix -- unchanged`, 0);
  }

  const target = isUnpacking ? path.slice(0, -SUFFIX.length) : path + SUFFIX;
  if (files.stat(target) && !settings.isForced) {
    throw new Failure(`${target} already exists;\tnot overwritten`, WARNING);
  }

  const chunks = convert(process, path, settings);
  const output = files.open(target);
  try {
    await writeTo(output, chunks);
  } catch (error) {
    files.remove(target);
    throw error;
  }
  if (!settings.keepsSource) files.remove(path);
}

async function runOnFile(process: Process, given: string, settings: Settings): Promise<void> {
  const { files, stdout } = process;
  const { level, destination, isForced } = settings;
  // A compressed file may be named without its suffix.
  const lacksSuffix = level === undefined && given !== "-" && !given.endsWith(SUFFIX);
  const path = lacksSuffix && !files.stat(given) ? given + SUFFIX : given;
  if (path !== "-") {
    const info = files.stat(path);
    if (info === undefined) throw new FileError(path, "ENOENT");
    if (info.isDirectory) throw new Failure(`${path} is a directory -- ignored`, WARNING);
    if (destination === "file") return await replace(process, path, settings);
  } else if (level !== undefined && stdout.isTerminal && !isForced) {
    throw new Failure("compressed data not written to a terminal. Use -f to force compression.");
  }

  const output = destination === "nowhere" ? files.open("/dev/null") : stdout;
  await writeTo(output, convert(process, path, settings));
}

export const gzip: Program = async (process) => {
  const options = readOptions("gzip", process);
  const { name } = process;
  const unpacks = name !== "gzip" || options.has("decompress") || options.has("test");
  const levels = options.given.flatMap(([option]) => LEVELS.get(`${option}`) ?? []).map(Number);
  const printed = name === "zcat" || options.has("stdout") ? "stdout" : "file";
  const settings: Settings = {
    level: unpacks ? undefined : levels.at(-1) ?? DEFAULT_LEVEL,
    destination: options.has("test") ? "nowhere" : printed,
    isForced: options.has("force"),
    keepsSource: options.has("keep"),
  };

  // It goes on after a file that fails, and an error outranks a warning.
  const exitCodes: number[] = [];
  for (const path of options.operands.length > 0 ? options.operands : ["-"]) {
    try {
      await runOnFile(process, path, settings);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      await process.stderr.write(`gzip: ${error.message}\n`);
      exitCodes.push(error.exitCode);
    }
  }
  return exitCodes.includes(1) ? 1 : Math.max(0, ...exitCodes);
};
