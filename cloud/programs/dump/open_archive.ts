/** Opens a dump in any format but the plain one. */
import { Input } from "../_io.ts";
import { type Process, streamInput } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure } from "../errors.ts";
import type { Archive } from "./archive.ts";
import { CustomData } from "./custom_format.ts";
import { CONTENTS_FILE, directoryData, tarData, TarFiles } from "./file_formats.ts";
import { ByteReader } from "./streams.ts";
import { type Contents, MAGIC, readContents } from "./table_of_contents.ts";

/** The place of `ustar` in the first header of a tar archive. */
const TAR_MAGIC = { start: 257, end: 262 };
const PLAIN_DUMP = /^(?:--|\\|SET |BEGIN|CREATE |DROP )/i;

export interface StoredArchive extends Archive, Contents {
  readonly format: "custom" | "directory" | "tar";
}

function archiveOf(
  format: StoredArchive["format"],
  contents: Contents,
  data: Pick<Archive, "rowsOf" | "largeObjectsOf">,
): StoredArchive {
  return {
    ...contents,
    format,
    rowsOf: (entry) => data.rowsOf(entry),
    largeObjectsOf: (entry) => data.largeObjectsOf(entry),
  };
}

/**
 * Reads the table of contents of a file, a folder, or standard input for `-`.
 *
 * @throws {Failure}
 */
export async function openArchive(process: Process, path: string): Promise<StoredArchive> {
  const { files } = process;
  const open = (path: string) => new ByteReader(streamInput(process, path));
  if (path !== "-" && files.stat(path)?.isDirectory) {
    const contents = await readContents(open(`${path}/${CONTENTS_FILE}`), true);
    return archiveOf("directory", contents, directoryData(contents, files, path));
  }

  const reopen = () => {
    if (path !== "-" && path !== "/dev/stdin") return open(path);
    throw new Failure("error: standard input cannot be restored in another order: name the file");
  };
  const reader = open(path);
  const start = await reader.peek(TAR_MAGIC.end);
  if (decode(start).startsWith(MAGIC)) {
    const contents = await readContents(reader, false);
    const data = new CustomData(contents, reader, async () => {
      const again = reopen();
      await readContents(again, false);
      return again;
    });
    return archiveOf("custom", contents, data);
  }

  if (decode(start.subarray(TAR_MAGIC.start)) === "ustar") {
    const tar = new TarFiles(reader);
    await tar.seek(CONTENTS_FILE);
    const contents = await readContents(new ByteReader(Input.from(tar.contents())), true);
    return archiveOf("tar", contents, tarData(contents, tar, () => new TarFiles(reopen())));
  }

  if (start.length === 0) throw new Failure("error: the input is empty");
  const advice = PLAIN_DUMP.test(decode(start))
    ? "is a dump in the plain format: run it with psql"
    : "is not an archive of pg_dump";
  throw new Failure(`error: the input ${advice}`);
}
