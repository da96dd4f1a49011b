import { requireBuiltIn } from "../../_internal/built_in.ts";
import { isSameDigest } from "../../_internal/bytes/same_digest.ts";
import { preparePassword } from "./saslprep.ts";
import { ConnectError } from "./errors.ts";

const nodeCrypto = () => requireBuiltIn("node:crypto", "log in with a password");

/** The most rounds of PBKDF2 that a server may ask for: about a second of work. */
export const MAX_SCRAM_ITERATIONS = 2_000_000;

/** The fewest that RFC 7677 allows. PostgreSQL 16 lets an administrator go to 1. */
const MIN_ITERATIONS = 1;

const encoder = new TextEncoder();

type Bytes = Uint8Array<ArrayBuffer>;

function hmac(key: Uint8Array, data: Uint8Array | string): Uint8Array {
  return nodeCrypto().createHmac("sha256", key).update(data).digest();
}

/** How the exchange is bound to the TLS channel. */
export type ScramBinding =
  /** The client cannot: `n`. */
  | { readonly kind: "unsupported" }
  /** The client could, but the server does not offer it: `y`, so that it can tell an attacker's work. */
  | { readonly kind: "unoffered" }
  /** It is, by the hash of the server's certificate (RFC 5929, `tls-server-end-point`). */
  | { readonly kind: "certificate"; readonly hash: Uint8Array };

/**
 * The client's side of SCRAM-SHA-256 and SCRAM-SHA-256-PLUS (RFC 5802, RFC 7677): no I/O, and the
 * nonce passed in. Call {@linkcode first}, {@linkcode final} with the server's first message, and
 * {@linkcode verify} with its last.
 */
export class ScramClient {
  readonly #password: string;
  readonly #nonce: string;
  readonly #header: string;
  readonly #binding: Uint8Array;
  readonly #firstBare: string;
  #serverSignature: Uint8Array | undefined;

  /** `user` is empty with PostgreSQL, which takes the name from the startup message. */
  constructor(user: string, password: string, nonce: string, binding: ScramBinding) {
    this.#password = preparePassword(password);
    this.#nonce = nonce;
    this.#header = binding.kind === "certificate"
      ? "p=tls-server-end-point,,"
      : binding.kind === "unoffered"
      ? "y,,"
      : "n,,";
    this.#binding = binding.kind === "certificate" ? binding.hash : new Uint8Array();
    const name = user.replaceAll("=", "=3D").replaceAll(",", "=2C");
    this.#firstBare = `n=${name},r=${nonce}`;
  }

  /** The client's first message. */
  first(): string {
    return this.#header + this.#firstBare;
  }

  /**
   * The client's last message, in answer to the server's first.
   *
   * @throws {ConnectError} If the server's message is malformed, repeats another nonce than ours, or
   * asks for more rounds than {@linkcode MAX_SCRAM_ITERATIONS}.
   */
  async final(serverFirst: string): Promise<string> {
    const parts = /^r=([\x21-\x2b\x2d-\x7e]+),s=([A-Za-z0-9+/]+={0,2}),i=(\d{1,10})(?:,.*)?$/s
      .exec(serverFirst);
    if (parts === null) throw new ConnectError("The server's SCRAM challenge is malformed");
    const nonce = parts[1]!;
    const rounds = Number(parts[3]);
    if (!nonce.startsWith(this.#nonce) || nonce.length === this.#nonce.length) {
      throw new ConnectError("The server's SCRAM challenge does not continue our nonce");
    }
    if (rounds < MIN_ITERATIONS || rounds > MAX_SCRAM_ITERATIONS) {
      throw new ConnectError(`The server asks for ${rounds} rounds of SCRAM: refused`);
    }
    let salt: Bytes;
    try {
      salt = Uint8Array.fromBase64(parts[2]!);
    } catch (cause) {
      throw new ConnectError("The server's SCRAM salt is not base64", { cause });
    }
    const salted = await saltPassword(this.#password, salt, rounds);
    const header = encoder.encode(this.#header);
    const channel = new Uint8Array(header.length + this.#binding.length);
    channel.set(header);
    channel.set(this.#binding, header.length);
    const withoutProof = `c=${channel.toBase64()},r=${nonce}`;
    const message = `${this.#firstBare},${serverFirst},${withoutProof}`;
    const clientKey = hmac(salted, "Client Key");
    const signature = hmac(nodeCrypto().createHash("sha256").update(clientKey).digest(), message);
    const proof = new Uint8Array(clientKey.length);
    for (let i = 0; i < proof.length; i++) proof[i] = clientKey[i]! ^ signature[i]!;
    this.#serverSignature = hmac(hmac(salted, "Server Key"), message);
    return `${withoutProof},p=${proof.toBase64()}`;
  }

  /**
   * Checks that the server knows the password too.
   *
   * @throws {ConnectError} If it does not, or reports an error.
   */
  verify(serverFinal: string): void {
    const expected = this.#serverSignature;
    const error = /^e=([^,]*)/.exec(serverFinal)?.[1];
    if (error !== undefined) throw new ConnectError(`The server refused SCRAM: ${error}`);
    const given = /^v=([A-Za-z0-9+/]+={0,2})(?:,.*)?$/s.exec(serverFinal)?.[1];
    let bytes: Uint8Array | undefined;
    try {
      bytes = given === undefined ? undefined : Uint8Array.fromBase64(given);
    } catch {
      // Not base64: as good as a wrong signature.
    }
    const right = expected !== undefined && bytes !== undefined &&
      isSameDigest(bytes, expected);
    if (!right) {
      throw new ConnectError("The server does not know the password: its SCRAM signature is wrong");
    }
  }
}

async function saltPassword(
  password: string,
  salt: Bytes,
  iterations: number,
): Promise<Uint8Array> {
  const secret = encoder.encode(password);
  // HMAC pads its key with zeros, so one zero byte stands for the empty key that importKey refuses.
  const raw = secret.length === 0 ? new Uint8Array(1) : secret;
  const key = await crypto.subtle.importKey("raw", raw, "PBKDF2", false, ["deriveBits"]);
  const how = { name: "PBKDF2", hash: "SHA-256", salt, iterations };
  return new Uint8Array(await crypto.subtle.deriveBits(how, key, 256));
}

/** The answer to a request for an MD5 password: of the password and name, then of that and the salt. */
export function md5Password(user: string, password: string, salt: Uint8Array): string {
  const inner = nodeCrypto().createHash("md5").update(password + user).digest("hex");
  return "md5" + nodeCrypto().createHash("md5").update(inner).update(salt).digest("hex");
}
