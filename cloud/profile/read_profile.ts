import { gunzipSync } from "node:zlib";
import { checkLimits, checkOptions, checkValue } from "../../_internal/options.ts";
import { decodeText, TextEncodingError } from "../../_internal/decode_text.ts";
import { ProfileBuilder, unreadable } from "./_builder.ts";
import { isCollapsed, isComment, linesOf, readCollapsed } from "./_collapsed.ts";
import { isPerfHeader, type PerfAnnotation, readPerfScript } from "./_perf_script.ts";
import { readPprof } from "./_pprof.ts";
import { readV8Profile } from "./_v8_json.ts";
import { DEFAULT_PROFILE_LIMITS, type Profile, type ProfileLimits } from "./profile.ts";

/** Options of {@linkcode readProfile}. */
export interface ReadProfileOptions {
  /** Overrides of {@linkcode DEFAULT_PROFILE_LIMITS}. */
  limits?: Partial<ProfileLimits> | undefined;
  /** The details of `perf script` to keep in names. Default: none. */
  perf?: readonly PerfAnnotation[] | undefined;
}

const PERF_ANNOTATIONS = ["pid", "tid", "kernel", "jit", "address"];
const ALWAYS_INFLATED_BYTES = 32 * 2 ** 20;
/** The lines from which the format of a text is told. */
const SAMPLE_LINES = 20;

function inflate(bytes: Uint8Array, { maxBytes, maxCompressionRatio }: ProfileLimits): Uint8Array {
  const allowed = Math.max(ALWAYS_INFLATED_BYTES, bytes.length * maxCompressionRatio);
  const maxOutputLength = Math.floor(Math.min(maxBytes, allowed, 2 ** 31 - 1));
  try {
    return gunzipSync(bytes, { maxOutputLength });
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    if (code === "ERR_BUFFER_TOO_LARGE") {
      throw unreadable("too_large", `it inflates to more than ${maxOutputLength} bytes`);
    }
    throw code === "Z_BUF_ERROR"
      ? unreadable("truncated", "its gzip stream is cut off")
      : unreadable("malformed", `its gzip stream is invalid (${message})`);
  }
}

/** Protobuf begins with the tag of a field, and has control characters among its first bytes. */
function isBinary(bytes: Uint8Array): boolean {
  return bytes[0]! < 0x80 && bytes.subarray(0, 256).some((byte) => byte < 9);
}

/** Returns the first lines that are not comments. */
function sampleOf(text: string): string[] {
  return linesOf(text).filter((line) => !isComment(line)).take(SAMPLE_LINES).toArray();
}

function textOf(bytes: Uint8Array): string {
  try {
    return decodeText(bytes, "the profile");
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;

    // The output of `perf script` has no encoding: the kernel cuts a thread's name at 15 bytes, even within a letter.
    const text = new TextDecoder().decode(bytes);
    if (isPerfHeader(sampleOf(text)[0] ?? "")) return text;
    throw unreadable("malformed", "it is not UTF-8. Save it as UTF-8.");
  }
}

/**
 * Reads a profile, and tells its format from its content: pprof, `.cpuprofile`, `.heapprofile`,
 * a trace of Chrome, collapsed stacks or the output of `perf script`, each with or without gzip.
 *
 * @throws {ProfileError} With the code `unknown_format`, `truncated`, `malformed`, `cyclic` or
 * `too_large`.
 *
 * @example
 * ```ts
 * import { analyze, readProfile } from "@groundwork/std/profile";
 * import { assertEquals } from "@std/assert";
 *
 * const profile = readProfile("main;parse 3\nmain;print 1\n");
 * assertEquals(analyze(profile).functions[0]?.name, "parse");
 * ```
 */
export function readProfile(input: Uint8Array | string, options: ReadProfileOptions = {}): Profile {
  checkValue("readProfile()", "input", input, {
    expected: "a Uint8Array or a string",
    test: (value) => typeof value === "string" || value instanceof Uint8Array,
  });
  const { limits: given, perf = [] } = checkOptions("readProfile()", options, {
    limits: "object",
    perf: {
      expected: `a list of ${PERF_ANNOTATIONS.join(", ")}`,
      test: (list) => Array.isArray(list) && list.every((name) => PERF_ANNOTATIONS.includes(name)),
    },
  });
  const limits = checkLimits("readProfile()", DEFAULT_PROFILE_LIMITS, given);
  if (input.length > limits.maxBytes) {
    throw unreadable("too_large", `it has more than ${limits.maxBytes} bytes`);
  }
  const builder = new ProfileBuilder(limits);
  if (typeof input !== "string") {
    if (input[0] === 0x1f && input[1] === 0x8b) input = inflate(input, limits);
    if (isBinary(input)) return readPprof(input, builder);
    input = textOf(input);
  }
  const text = input.startsWith("\ufeff") ? input.slice(1) : input;
  if (/^\s*(?:\[\s*)?\{\s*(?:["}]|$)/.test(text.slice(0, 100))) return readV8Profile(text, builder);
  const lines = sampleOf(text);
  if (lines.length === 0) throw unreadable("truncated", "it is empty");
  if (isPerfHeader(lines[0]!)) return readPerfScript(text, builder, perf);
  if (lines.filter(isCollapsed).length >= lines.length / 2) return readCollapsed(text, builder);
  throw unreadable(
    "unknown_format",
    "it is not pprof, .cpuprofile, .heapprofile, a trace of Chrome, collapsed stacks or the output of perf script",
  );
}
