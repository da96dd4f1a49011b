/** Both sides of SASL's PLAIN (RFC 4616) and SCRAM (RFC 5802), which Kafka uses without SASLprep. */
import { Buffer } from "node:buffer";
import { createHash, createHmac, pbkdf2, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { isSameSecret } from "../../../../_internal/net/secret.ts";
import { refusal } from "./kafka_error.ts";

/** A way to log in. */
export type SaslMechanism = "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512";

export const MECHANISMS: readonly SaslMechanism[] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];

/** One side of a login: it yields its messages, is given the other side's, and throws to refuse. */
export type Exchange<Last> = AsyncGenerator<string, Last, string>;

const ITERATIONS = 4096;
const MAX_ITERATIONS = 1_000_000;
let saltSecret: Buffer | undefined;

const attribute = (message: string, name: string): string =>
  message.split(",").find((part) => part.startsWith(`${name}=`))?.slice(2) ?? "";

/** Returns the client's proof and the server's signature, in base64. */
async function sign(
  mechanism: SaslMechanism,
  password: string,
  challenge: string,
  transcript: string,
): Promise<{ proof: string; signature: string }> {
  const [hash, length] = mechanism === "SCRAM-SHA-256" ? ["sha256", 32] : ["sha512", 64];
  const hmac = (key: Uint8Array, text: string) => createHmac(hash, key).update(text).digest();
  const salt = Buffer.from(attribute(challenge, "s"), "base64");
  const iterations = Number(attribute(challenge, "i"));
  const salted = await promisify(pbkdf2)(password, salt, iterations, length, hash);
  const clientKey = hmac(salted, "Client Key");
  const mask = hmac(createHash(hash).update(clientKey).digest(), transcript);
  return {
    proof: Buffer.from(clientKey.map((byte, i) => byte ^ mask[i]!)).toString("base64"),
    signature: hmac(hmac(salted, "Server Key"), transcript).toString("base64"),
  };
}

/** The server's side, from the client's first message. It returns its last message. */
export async function* acceptLogin(
  mechanism: SaslMechanism,
  first: string,
  passwordOf: (user: string, mechanism: SaslMechanism) => string | undefined,
): Exchange<string> {
  const failure = refusal(
    "sasl_authentication_failed",
    "Authentication failed: invalid username or password",
  );
  if (mechanism === "PLAIN") {
    const [actAs, user = "", given = "", ...rest] = first.split("\0");
    const password = passwordOf(user, mechanism);
    const isRight = isSameSecret(given, password ?? "") && rest.length === 0;
    if (!isRight || !password || actAs !== "" && actAs !== user) throw failure;
    return "";
  }
  const [, prefix = "", actAs, bare] = /^([ny],(?:a=([^,]*))?,)(n=.*)$/s.exec(first) ?? [];
  if (bare === undefined || actAs && actAs !== attribute(bare, "n")) throw failure;
  const user = attribute(bare, "n").replaceAll("=2C", ",").replaceAll("=3D", "=");
  const password = passwordOf(user, mechanism);
  // An unknown user gets a steady salt too, and costs the same work.
  const salt = createHmac("sha256", saltSecret ??= randomBytes(32)).update(user).digest("base64");
  const nonce = attribute(bare, "r") + randomBytes(18).toString("hex");
  const challenge = `r=${nonce},s=${salt},i=${ITERATIONS}`;
  const final = yield challenge;
  const transcript = `${bare},${challenge},${final.slice(0, final.lastIndexOf(",p="))}`;
  const { proof, signature } = await sign(mechanism, password ?? "", challenge, transcript);
  // librdkafka before 2.6.1 repeats its own nonce before the combined one.
  const isFresh = attribute(final, "r").endsWith(nonce) &&
    attribute(final, "c") === Buffer.from(prefix).toString("base64");
  if (!isSameSecret(attribute(final, "p"), proof) || !isFresh || !password) throw failure;
  return `v=${signature}`;
}

/** The client's side. */
export async function* logIn(
  mechanism: SaslMechanism,
  user: string,
  password: string,
): Exchange<void> {
  if (mechanism === "PLAIN") return void (yield `\0${user}\0${password}`);
  const failure = refusal("sasl_authentication_failed", "Cannot log in: the broker is not genuine");
  const nonce = randomBytes(18).toString("hex");
  const bare = `n=${user.replaceAll("=", "=3D").replaceAll(",", "=2C")},r=${nonce}`;
  const challenge = yield `n,,${bare}`;
  const iterations = Number(attribute(challenge, "i"));
  const isSound = iterations >= ITERATIONS && iterations <= MAX_ITERATIONS;
  if (!isSound || !attribute(challenge, "r").startsWith(nonce)) throw failure;
  const final = `c=biws,r=${attribute(challenge, "r")}`;
  const signed = await sign(mechanism, password, challenge, `${bare},${challenge},${final}`);
  if (!isSameSecret(attribute(yield `${final},p=${signed.proof}`, "v"), signed.signature)) {
    throw failure;
  }
}
