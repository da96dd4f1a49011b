// The server's side of SCRAM-SHA-256 (RFC 5802, RFC 7677), without channel binding.
import { Buffer } from "node:buffer";
import { createHash, createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from "node:crypto";
import { preparePassword } from "../../postgres/_saslprep.ts";
import { type Channel, type Message, protocolViolation } from "./channel.ts";

const MECHANISM = "SCRAM-SHA-256";
const ITERATIONS = 4096;
const MAX_MESSAGE_BYTES = 1024;
const SASL = 10, SASL_CONTINUE = 11, SASL_FINAL = 12;

function hmac(key: Uint8Array, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

function sha256(bytes: Uint8Array): Buffer {
  return createHash("sha256").update(bytes).digest();
}

export function sendAuthentication(channel: Channel, step: number, text = ""): void {
  channel.send("R", (out) => {
    out.int32(step);
    out.raw(Buffer.from(text));
  });
}

async function challenge(channel: Channel, step: number, text: string): Promise<Message> {
  sendAuthentication(channel, step, text);
  const response = await channel.read(MAX_MESSAGE_BYTES);
  if (response.type !== "p") throw protocolViolation("expected SASL response");
  return response;
}

export class ScramVerifier {
  readonly #salt = randomBytes(16);
  readonly #storedKey: Buffer;
  readonly #serverKey: Buffer;

  constructor(password: string) {
    const salted = pbkdf2Sync(preparePassword(password), this.#salt, ITERATIONS, 32, "sha256");
    this.#storedKey = sha256(hmac(salted, "Client Key"));
    this.#serverKey = hmac(salted, "Server Key");
  }

  /** Whether the client proves that it knows the password. */
  async verify(channel: Channel): Promise<boolean> {
    const initial = await challenge(channel, SASL, `${MECHANISM}\0\0`);
    const first = initial.string() === MECHANISM &&
      /^([ny],,)(n=[^,]*,r=([!-+\--~]+))$/.exec(String(initial.sized()));
    if (!first) throw protocolViolation("malformed SCRAM message");
    const nonce = first[3] + randomBytes(18).toString("base64");
    const serverFirst = `r=${nonce},s=${this.#salt.toString("base64")},i=${ITERATIONS}`;
    const [withoutProof, proof = ""] = String(
      (await challenge(channel, SASL_CONTINUE, serverFirst)).body,
    ).split(",p=");
    if (withoutProof !== `c=${btoa(first[1]!)},r=${nonce}`) {
      throw protocolViolation("malformed SCRAM message");
    }
    const transcript = `${first[2]},${serverFirst},${withoutProof}`;
    const signature = hmac(this.#storedKey, transcript);
    const clientKey = Buffer.from(proof, "base64").map((byte, i) => byte ^ signature[i]!);
    if (!timingSafeEqual(sha256(clientKey), this.#storedKey)) return false;
    sendAuthentication(
      channel,
      SASL_FINAL,
      `v=${hmac(this.#serverKey, transcript).toString("base64")}`,
    );
    return true;
  }
}
