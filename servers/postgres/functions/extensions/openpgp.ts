/** The PGP functions of `pgcrypto` (PostgreSQL 15, appendix F.28.3), after RFC 4880. */
import { deflateRawSync, deflateSync, inflateRawSync, inflateSync } from "node:zlib";
import { SqlError } from "../../sql_error.ts";
import { bufferOf, bytesOf, concatBytes, decodeUtf8, encodeUtf8 } from "../../types/binary.ts";
import { invalidParameter } from "../../types/errors.ts";
import { type SqlArray, SqlRow } from "../../types/type.ts";
import { subscriptError } from "../array_subscripts.ts";
import { digest } from "../bytea.ts";
import { type Library, VOLATILE } from "../library.ts";
import { encryptionKey, openSession, sealSession } from "./_openpgp_keys.ts";
import {
  areEqual,
  BLOCK_BYTES,
  cfb,
  deriveKey,
  hashedBytes,
  keyBytesOf,
  packet,
  PacketReader,
  pgpError,
  randomBytes,
  readPackets,
  TAG,
} from "./_openpgp_packets.ts";
import { PAIR_FIELDS } from "./hstore.ts";

const CIPHERS: Readonly<Record<string, number>> = {
  "3des": 2,
  cast5: 3,
  bf: 4,
  blowfish: 4,
  aes: 7,
  aes128: 7,
  aes192: 8,
  aes256: 9,
};
const DIGESTS: Readonly<Record<string, number>> = {
  md5: 1,
  sha1: 2,
  "sha-1": 2,
  ripemd160: 3,
  sha256: 8,
  sha384: 9,
  sha512: 10,
};
const DEFAULTS = {
  "cipher-algo": 7,
  "compress-algo": 0,
  "compress-level": 6,
  "convert-crlf": 0,
  "disable-mdc": 0,
  "sess-key": 0,
  "s2k-mode": 3,
  "s2k-count": 65_536,
  "s2k-digest-algo": 2,
  "s2k-cipher-algo": 0,
  "unicode-mode": 0,
};
type Options = typeof DEFAULTS;

const PREFIX_BYTES = BLOCK_BYTES + 2;
/** The head of the packet that holds the SHA-1 of what precedes it. */
const CHECK_HEAD = Uint8Array.of(0xd3, 20);
const MAX_INFLATED_BYTES = 64 * 1024 * 1024;

function readOptions(text = ""): Options {
  const options = { ...DEFAULTS };
  for (const item of text.trim() === "" ? [] : text.toLowerCase().split(",")) {
    const [name = "", value = ""] = item.split("=").map((part) => part.trim());
    const names = name.endsWith("cipher-algo") ? CIPHERS : name.endsWith("digest-algo") && DIGESTS;
    if (names && !Object.hasOwn(names, value)) {
      throw pgpError(`Unsupported ${names === CIPHERS ? "cipher" : "digest"} algorithm`);
    }
    const number = names ? names[value]! : /^\d+$/.test(value) ? Number(value) : NaN;
    const isInRange = name === "s2k-count"
      ? number >= 1_024 && number <= hashedBytes(255)
      : name === "s2k-mode"
      ? [0, 1, 3].includes(number)
      : number <= (name === "compress-algo" ? 2 : 10);
    if (!Object.hasOwn(options, name) || !isInRange) throw pgpError("Illegal argument to function");
    options[name as keyof Options] = number;
  }
  return options;
}

/** Returns the packet for a password, and the key of the data. */
function symmetricSession(password: string, options: Options): [Uint8Array, Uint8Array] {
  const { "cipher-algo": dataCipher, "s2k-mode": mode } = options;
  const cipher = options["sess-key"] && options["s2k-cipher-algo"] || dataCipher;
  let count = 0;
  while (hashedBytes(count) < options["s2k-count"]) count++;
  const specifier = Uint8Array.of(
    mode,
    options["s2k-digest-algo"],
    ...randomBytes(mode > 0 ? 8 : 0),
    ...mode === 3 ? [count] : [],
  );
  const derived = deriveKey(new PacketReader(specifier), encodeUtf8(password), cipher);
  const key = options["sess-key"] ? randomBytes(keyBytesOf(dataCipher)) : derived;
  const sealed = key === derived ? [] : cfb(derived, Uint8Array.of(dataCipher, ...key), true);
  return [packet(TAG.symmetricSession, [4, cipher], specifier, sealed), key];
}

function publicSession(keyBytes: Uint8Array, options: Options): [Uint8Array, Uint8Array] {
  const key = randomBytes(keyBytesOf(options["cipher-algo"]));
  return [sealSession(keyBytes, Uint8Array.of(options["cipher-algo"], ...key)), key];
}

/** Without a check, the cipher starts anew after the prefix: section 13.9. */
function resynchronizing(key: Uint8Array, input: Uint8Array, isEncrypting: boolean): Uint8Array {
  const prefix = cfb(key, input.subarray(0, PREFIX_BYTES), isEncrypting);
  const vector = (isEncrypting ? prefix : input).subarray(2, PREFIX_BYTES);
  return concatBytes([prefix, cfb(key, input.subarray(PREFIX_BYTES), isEncrypting, vector)]);
}

function encrypt(
  data: string | Uint8Array,
  secret: string | Uint8Array,
  text?: string,
): Uint8Array {
  const options = readOptions(text);
  const [session, key] = typeof secret === "string"
    ? symmetricSession(secret, options)
    : publicSession(secret, options);
  const format = typeof data !== "string" ? "b" : options["unicode-mode"] ? "u" : "t";
  const bytes = typeof data !== "string"
    ? data
    : encodeUtf8(options["convert-crlf"] ? data.replaceAll("\n", "\r\n") : data);
  let content = packet(TAG.literal, [format.charCodeAt(0), 0, 0, 0, 0, 0], bytes);
  const { "compress-algo": algorithm, "compress-level": level } = options;
  if (algorithm > 0 && level > 0) {
    const deflate = algorithm === 1 ? deflateRawSync : deflateSync;
    content = packet(TAG.compressed, [algorithm], deflate(content, { level: Math.min(level, 9) }));
  }
  const prefix = randomBytes(BLOCK_BYTES),
    plain = concatBytes([prefix, prefix.subarray(-2), content]);
  if (options["disable-mdc"]) {
    return concatBytes([session, packet(TAG.encrypted, resynchronizing(key, plain, true))]);
  }
  const hashed = concatBytes([plain, CHECK_HEAD]);
  const encrypted = cfb(key, concatBytes([hashed, digest("sha1", hashed)]), true);
  return concatBytes([session, packet(TAG.protected, [1], encrypted)]);
}

function openSymmetric(body: PacketReader, password: string): Uint8Array {
  if (body.number() !== 4) throw pgpError();
  const cipher = body.number(), key = deriveKey(body, encodeUtf8(password), cipher);
  return body.isAtEnd ? Uint8Array.of(cipher, ...key) : cfb(key, body.take(), false);
}

function decryptContent(tag: number, body: PacketReader, session: Uint8Array): Uint8Array {
  const key = session.subarray(1);
  if (![16, 24, 32].includes(key.length) || keyBytesOf(session[0]!) !== key.length) {
    throw pgpError();
  }
  if (tag === TAG.encrypted) {
    const plain = resynchronizing(key, body.take(), false);
    if (!areEqual(plain.subarray(14, 16), plain.subarray(16, PREFIX_BYTES))) throw pgpError();
    return plain.subarray(PREFIX_BYTES);
  }
  if (body.number() !== 1) throw pgpError();
  const plain = cfb(key, body.take(), false);
  if (!areEqual(plain.subarray(-20), digest("sha1", plain.subarray(0, -20)))) throw pgpError();
  return plain.subarray(PREFIX_BYTES, -22);
}

function literalOf(content: Uint8Array, mayBeCompressed = true): PacketReader {
  for (const [tag, body] of readPackets(content)) {
    if (tag === TAG.literal) return body;
    if (tag !== TAG.compressed || !mayBeCompressed) break;
    const algorithm = body.number();
    if (algorithm > 2) throw pgpError("Unsupported compression algorithm");
    let inflated = body.take();
    try {
      const inflate = [undefined, inflateRawSync, inflateSync][algorithm];
      inflated = inflate?.(inflated, { maxOutputLength: MAX_INFLATED_BYTES }) ?? inflated;
    } catch {
      break;
    }
    return literalOf(inflated, false);
  }
  throw pgpError();
}

type Opener = readonly [tag: number, open: (body: PacketReader) => Uint8Array];

function decrypt(
  message: Uint8Array,
  [sessionTag, open]: Opener,
  isText: boolean,
  text?: string,
): string | Uint8Array {
  const options = readOptions(text);
  let session: Uint8Array | undefined;
  for (const [tag, body] of readPackets(message)) {
    if (tag === sessionTag) session ??= open(body);
    if (tag !== TAG.protected && tag !== TAG.encrypted) continue;
    if (session === undefined) break;
    const literal = literalOf(decryptContent(tag, body, session));
    const format = String.fromCharCode(literal.number());
    // The file's name and time.
    literal.take(literal.number() + 4);
    if (!isText) return literal.take().slice();
    if (format !== "t" && format !== "u") throw pgpError("Not text data");
    const decoded = decodeUtf8(literal.take());
    return options["convert-crlf"] ? decoded.replaceAll("\r\n", "\n") : decoded;
  }
  throw pgpError();
}

function keyId(bytes: Uint8Array): string {
  const hex = (id: Uint8Array) =>
    id.some(Boolean) ? bufferOf(id).toString("hex").toUpperCase() : "ANYKEY";
  for (const [tag, body] of readPackets(bytes)) {
    if (tag === TAG.symmetricSession) return "SYMKEY";
    if (tag === TAG.publicSession) return hex(body.take(9).subarray(1));
  }
  const key = encryptionKey(bytes);
  if (key) return hex(key.id);
  throw pgpError("No encryption key found");
}

/** The CRC-24 of section 6.1, in base64. */
function armorSum(bytes: Uint8Array): string {
  const sum = bytes.reduce((crc, byte) => {
    crc ^= byte << 16;
    for (let bit = 0; bit < 8; bit++) crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
    return crc;
  }, 0xb704ce);
  return btoa(String.fromCharCode(sum >> 16, sum >> 8 & 255, sum & 255));
}

/** A header is one line of ASCII, whose key ends at the first colon and space (section 6.2). */
const NOT_IN_HEADER = { key: /\n|: |\P{ASCII}/u, value: /\n|\P{ASCII}/u };
const BANNED_NAMES: Record<string, string> = { "\n": "newlines", ": ": '": "' };

function checkHeaderTexts(role: "key" | "value", { values }: SqlArray): void {
  const [banned] = NOT_IN_HEADER[role].exec(values.join()) ?? [];
  if (banned) {
    throw invalidParameter(
      `header ${role} must not contain ${BANNED_NAMES[banned] ?? "non-ASCII characters"}`,
    );
  }
  if (values.includes(null)) {
    throw new SqlError("22004", `null value not allowed for header ${role}`);
  }
}

function headerLines(keys: SqlArray, values: SqlArray): string[] {
  checkHeaderTexts("key", keys);
  checkHeaderTexts("value", values);

  const lines = keys.values.map((key, at) => `${key}: ${values.values[at]}`);
  const shapes = [keys.lengths, values.lengths];
  if (shapes.every((shape) => shape.join() === String(lines.length || ""))) return lines;
  throw subscriptError(
    shapes.every(({ length }) => length === 1)
      ? "mismatched array dimensions"
      : "wrong number of array subscripts",
  );
}

function armor(bytes: Uint8Array, headers: string[] = []): string {
  const lines = bufferOf(bytes).toString("base64").match(/.{1,76}/g) ?? [];
  const [begin, end] = ["BEGIN", "END"].map((word) => `-----${word} PGP MESSAGE-----`);
  return [begin, ...headers, "", ...lines, `=${armorSum(bytes)}`, end, ""].join("\n");
}

/** Returns the header lines, and the lines of the data. */
function armorParts(text: string): [string[], string[]] {
  const lines = text.split(/\r?\n/);
  const begin = lines.findIndex((line) => /^-----BEGIN[^-]*-----$/.test(line));
  const end = lines.findIndex((line, at) => at > begin && /^-----END[^-]*-----$/.test(line));
  const blank = lines.indexOf("", begin);
  if (begin < 0 || blank < 0 || end < blank) throw pgpError("Corrupt ascii-armor");
  return [lines.slice(begin + 1, blank), lines.slice(blank + 1, end)];
}

function dearmor(text: string): Uint8Array {
  const [, lines] = armorParts(text), sum = lines.pop();
  const bytes = bytesOf(lines.join(""), "base64");
  if (sum === `=${armorSum(bytes)}`) return bytes;
  throw pgpError("Corrupt ascii-armor");
}

export function defineOpenPgp(library: Library): void {
  for (const [suffix, type] of [["", "text"], ["_bytea", "bytea"]]) {
    library.scalar(`pgp_sym_encrypt${suffix}(${type}, text [, text]) -> bytea`, encrypt, VOLATILE);
    library.scalar(`pgp_pub_encrypt${suffix}(${type}, bytea [, text]) -> bytea`, encrypt, VOLATILE);
    library.scalar(
      `pgp_sym_decrypt${suffix}(bytea, text [, text]) -> ${type}`,
      (message, password, options) =>
        decrypt(
          message,
          [TAG.symmetricSession, (body) => openSymmetric(body, password)],
          !suffix,
          options,
        ),
    );
    library.scalar(
      `pgp_pub_decrypt${suffix}(bytea, bytea [, text [, text]) -> ${type}`,
      (message, key, password, options) => {
        const open = (body: PacketReader) =>
          openSession(body, key, password === undefined ? undefined : encodeUtf8(password));
        return decrypt(message, [TAG.publicSession, open], !suffix, options);
      },
    );
  }
  library.scalar("pgp_key_id(bytea) -> text", keyId);
  library.scalar("armor(bytea) -> text", armor);
  library.scalar(
    "armor(bytea, text[], text[]) -> text",
    (bytes, keys, values) => armor(bytes, headerLines(keys, values)),
  );
  library.scalar("dearmor(text) -> bytea", dearmor);
  library.set(
    "pgp_armor_headers(text) -> (key text, value text)",
    () => (text) =>
      armorParts(text)[0].map((line) => {
        const at = line.indexOf(": ");
        if (at < 0) throw pgpError("Corrupt ascii-armor");
        return new SqlRow(PAIR_FIELDS, [line.slice(0, at), line.slice(at + 2)]);
      }),
  );
}
