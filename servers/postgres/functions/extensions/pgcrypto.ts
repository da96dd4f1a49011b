/** The extension `pgcrypto` (PostgreSQL 15, appendix F.28): hashes, passwords and raw encryption. */
import { createCipheriv, createDecipheriv, createHmac } from "node:crypto";
import { bcryptSalt, bcryptSteps } from "../../../../_internal/bcrypt.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import { concatBytes, encodeUtf8 } from "../../types/binary.ts";
import { invalidParameter, raise } from "../../types/errors.ts";
import type { CallContext } from "../../types/type.ts";
import { digest } from "../bytea.ts";
import { Library, VOLATILE } from "../library.ts";
import { defineOpenPgp } from "./openpgp.ts";

const CRYPT64 = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/** Each step doubles the time for which a hash holds up the process. */
const MAX_BCRYPT_COST = 16;
const BLOCK_BYTES = 16;

function hashNamed(name: string): string {
  if (/^(md5|sha(1|(3-)?(224|256|384|512))|ripemd160)$/i.test(name)) return name.toLowerCase();
  throw invalidParameter(`Cannot use "${name}": No such hash algorithm`);
}

function randomBytes(count: number): Uint8Array {
  if (count < 1 || count > 1024) throw new SqlError("39000", "Length not in range");
  return crypto.getRandomValues(new Uint8Array(count));
}

function generateSalt(name: string, cost = 0): string {
  const algorithm = name.toLowerCase();
  if (algorithm === "md5") {
    return `$1$${Array.from(randomBytes(8), (byte) => CRYPT64[byte & 63]).join("")}`;
  }
  if (/^x?des$/.test(algorithm)) throw unsupported("password hashing with DES");
  if (algorithm !== "bf") throw invalidParameter("gen_salt: Unknown salt algorithm");
  if (cost !== 0 && (cost < 4 || cost > 31)) {
    throw invalidParameter("gen_salt: Incorrect number of rounds");
  }
  return bcryptSalt(cost || 6);
}

/** The password scheme `$1$` of Unix. */
function md5Crypt(password: Uint8Array, saltText: string): string {
  const md5 = (...parts: Uint8Array[]) => digest("md5", concatBytes(parts));
  const salt = encodeUtf8(saltText);
  const none = new Uint8Array();
  const alternate = md5(password, salt, password);
  const lengthBits = Uint8Array.from(
    { length: 32 - Math.clz32(password.length) },
    (_, bit) => password.length >> bit & 1 ? 0 : password[0]!,
  );
  let sum = md5(
    password,
    encodeUtf8("$1$"),
    salt,
    password.map((_, at) => alternate[at % 16]!),
    lengthBits,
  );
  for (let round = 0; round < 1000; round++) {
    sum = md5(
      round % 2 ? password : sum,
      round % 3 ? salt : none,
      round % 7 ? password : none,
      round % 2 ? sum : password,
    );
  }
  const bits = [11, 4, 10, 5, 3, 9, 15, 2, 8, 14, 1, 7, 13, 0, 6, 12].reduce(
    (all, at) => all << 8n | BigInt(sum[at]!),
    0n,
  );
  return `$1$${saltText}$${
    Array.from({ length: 22 }, (_, at) => CRYPT64[Number(bits >> BigInt(6 * at) & 63n)]).join("")
  }`;
}

function crypt(context: CallContext, password: string, salt: string): string {
  if (salt.startsWith("$1$")) {
    return md5Crypt(encodeUtf8(password), salt.slice(3, 11).split("$")[0]!);
  }
  if (salt.length > 1 && !salt.startsWith("$2a$")) throw unsupported("password hashing with DES");
  if (Number(salt.slice(4, 6)) > MAX_BCRYPT_COST) {
    throw unsupported(`a bcrypt cost above ${MAX_BCRYPT_COST}`);
  }
  for (const steps = bcryptSteps(password, salt);; context.checkInterrupt()) {
    const { done, value } = steps.next();
    if (done) return value ?? raise(invalidParameter("invalid salt"));
  }
}

/** Cuts, or pads with zeros. */
function resized(bytes: Uint8Array, length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => bytes[at] ?? 0);
}

/** The mode CBC (NIST SP 800-38A, section 6.2) over a cipher in the mode ECB. */
function chained(
  run: (bytes: Uint8Array) => Uint8Array,
  input: Uint8Array,
  start: Uint8Array,
  encrypts: boolean,
): Uint8Array {
  const output = new Uint8Array(input.length);
  let previous = start;
  const mixed = (block: Uint8Array) => block.map((byte, i) => byte ^ previous[i]!);
  for (let at = 0; at < input.length; at += BLOCK_BYTES) {
    const block = input.subarray(at, at + BLOCK_BYTES);
    const result = encrypts ? run(mixed(block)) : mixed(run(block));
    output.set(result, at);
    previous = encrypts ? result : block;
  }
  return output;
}

function runCipher(
  name: string,
  data: Uint8Array,
  key: Uint8Array,
  vector: Uint8Array,
  type: string,
): Uint8Array {
  if (/^(bf|blowfish|3?des|cast5)/i.test(type)) throw unsupported(`cipher "${type}"`);
  const [, mode = "cbc", padding] =
    /^(?:aes|rijndael)(?:-(cbc|ecb))?(?:\/pad:(pkcs|none))?$/.exec(type.toLowerCase()) ??
      raise(invalidParameter(`Cannot use "${type}": No such cipher algorithm`));
  const size = [16, 24].find((size) => key.length <= size) ?? 32;
  const encrypts = name.startsWith("en");
  const failure = () =>
    new SqlError("39000", `${name} error: ${encrypts ? "En" : "De"}cryption failed`);
  // Padding is handled here, as a cipher that fails is not released until it is collected.
  const missing = encrypts && padding !== "none" ? BLOCK_BYTES - data.length % BLOCK_BYTES : 0;
  const input = resized(data, data.length + missing).fill(missing, data.length);
  if (input.length % BLOCK_BYTES !== 0) throw failure();
  const start = resized(vector, BLOCK_BYTES);
  // Deno has AES-192 only in the mode ECB.
  const needsChaining = mode === "cbc" && size === 24;
  const cipher = (encrypts ? createCipheriv : createDecipheriv)(
    `aes-${size * 8}-${needsChaining ? "ecb" : mode}`,
    resized(key, size),
    mode === "cbc" && !needsChaining ? start : null,
  );
  cipher.setAutoPadding(false);
  const run = (bytes: Uint8Array) => cipher.update(bytes);
  const blocks = needsChaining ? chained(run, input, start, encrypts) : run(input);
  const output = concatBytes([blocks, cipher.final()]);
  if (encrypts || padding === "none") return output;
  const added = output.at(-1) ?? 0;
  if (added < 1 || added > BLOCK_BYTES || output.subarray(-added).some((byte) => byte !== added)) {
    throw failure();
  }
  return output.slice(0, -added);
}

export function definePgcrypto({ registry }: Library): void {
  const library = new Library(registry, "pgcrypto");
  for (const type of ["text", "bytea"]) {
    library.scalar(`digest(${type}, text) -> bytea`, (data, name) => digest(hashNamed(name), data));
    library.scalar(
      `hmac(${type}, ${type}, text) -> bytea`,
      (data, key, name) => new Uint8Array(createHmac(hashNamed(name), key).update(data).digest()),
    );
  }
  defineOpenPgp(library);
  library.scalar("gen_random_bytes(int4) -> bytea", randomBytes, VOLATILE);
  library.scalar("gen_salt(text [, int4]) -> text", generateSalt, VOLATILE);
  library.contextual("crypt(text, text) -> text", crypt, {});
  for (const name of ["encrypt", "decrypt"]) {
    library.scalar(
      `${name}(bytea, bytea, text) -> bytea`,
      (data, key, type) => runCipher(name, data, key, new Uint8Array(), type),
    );
    library.scalar(
      `${name}_iv(bytea, bytea, bytea, text) -> bytea`,
      runCipher.bind(null, `${name}_iv`),
    );
  }
}
