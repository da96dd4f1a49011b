/**
 * Tells a database's files from those of other programs in its folder. A name is not enough: a daily
 * log such as `20270105.log` is named like a write-ahead log.
 */
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import type { Inventory } from "../../_internal/disk/inventory.ts";
import { readLog } from "../write_ahead_log/log.ts";

const NUMBERED = /^(?<digits>\d+)\.(?<kind>ldb|sst|log|dbtmp)$/;
const NUMBER_DIGITS = 6;
/** How far the number of a file that a crash left behind may be ahead of all recorded numbers. */
const MAX_LEAD = 10_000;
const SAMPLE_BYTES = 64;
/** A record's header ends with its type, a control character that no text has. */
const HEADER_BYTES = 7;
// deno-lint-ignore no-control-regex -- text has tabs, line ends and colours, but none of these
const NOT_TEXT = /[\0-\x08\ufffd]/;

/** The numbers of files that a manifest records. */
export interface KnownFiles {
  readonly logNumber: number;
  readonly nextFile: number;
}

/** Lists a folder, without the numbered files that the database has not written. */
export function listOwnFiles(
  fs: FileSystem,
  path: string,
  state?: KnownFiles,
  inventory?: Inventory,
): string[] {
  const names = fs.list(path);
  const limit = (state?.nextFile ?? highestNumber(names)) + MAX_LEAD;

  return names.filter((name) => {
    const { digits, kind } = NUMBERED.exec(name)?.groups ?? {};
    if (digits === undefined) return true;
    const number = Number(digits);
    if (digits !== String(number).padStart(NUMBER_DIGITS, "0")) return false;
    if (kind !== "log") return number < limit;

    // Whatever these hold now, it is damage that must be reported.
    if (number === state?.logNumber || inventory?.hasAcknowledged(name, 0)) return true;
    return isOwnLog(fs, `${path}/${name}`, number < limit);
  });
}

/** The highest number of a manifest or a table. */
function highestNumber(names: readonly string[]): number {
  return names.filter((name) => /^(?:MANIFEST-\d+|\d+\.(?:ldb|sst))$/.test(name))
    .reduce((highest, name) => Math.max(highest, Number(/\d+/.exec(name)![0])), 0);
}

/** A log within reach of the database's numbers may be torn or damaged. Any other needs a record. */
function isOwnLog(fs: FileSystem, path: string, isWithinReach: boolean): boolean {
  const file = fs.open(path);
  try {
    if (!isWithinReach) return readLog(file, () => {}).stopped > 0;

    const sample = new Uint8Array(SAMPLE_BYTES);
    const length = file.read(sample, 0);
    const text = new TextDecoder().decode(sample.subarray(0, length), { stream: true });
    return length < HEADER_BYTES || NOT_TEXT.test(text);
  } finally {
    file.close();
  }
}
