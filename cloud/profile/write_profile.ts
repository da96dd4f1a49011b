import { gzipSync } from "node:zlib";
import { checkOptions, oneOf } from "../../_internal/options.ts";
import { columnOf } from "./_call_tree.ts";
import { writeCollapsed } from "./_collapsed.ts";
import { writePprof } from "./_pprof.ts";
import { writeCpuProfile } from "./_v8.ts";
import type { Profile } from "./profile.ts";

/** Options of {@linkcode writeProfile}. */
export interface WriteProfileOptions {
  /** The format. Default: `"pprof"`, which is compressed with gzip. */
  format?: "pprof" | "cpuprofile" | "collapsed" | undefined;
  /** The quantity to write, or for pprof, which holds them all, to make the default. */
  sampleType?: string | undefined;
}

/**
 * Encodes a profile.
 *
 * @throws {ProfileError} With `not_found` for a sample type that the profile lacks, and `mismatch`
 * for bytes in a `.cpuprofile`.
 */
export function writeProfile(
  profile: Profile,
  options: WriteProfileOptions = {},
): Uint8Array<ArrayBuffer> {
  const { format = "pprof", sampleType } = checkOptions("writeProfile()", options, {
    format: oneOf("pprof", "cpuprofile", "collapsed"),
    sampleType: "string",
  });
  const column = columnOf(profile, sampleType);
  if (format === "pprof") {
    return new Uint8Array(gzipSync(writePprof({ ...profile, defaultSampleType: column })));
  }
  const write = format === "collapsed" ? writeCollapsed : writeCpuProfile;
  return new TextEncoder().encode(write(profile, column));
}
