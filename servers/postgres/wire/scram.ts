// The server's side of SCRAM-SHA-256 (RFC 5802, RFC 7677), with channel binding (RFC 5929).
import { Buffer } from "node:buffer";
import { createHmac, randomBytes } from "node:crypto";
import { digestOf, isSameDigest } from "../../../_internal/net/secret.ts";
import { ITERATIONS, scramSecret } from "../commands/passwords.ts";
import { memoize } from "../types/memoize.ts";
import { type Channel, type Message, protocolViolation } from "./channel.ts";

const MECHANISM = "SCRAM-SHA-256";
const BOUND_MECHANISM = "SCRAM-SHA-256-PLUS";
const DECOY_KEY = randomBytes(32);
const MAX_MESSAGE_BYTES = 1024;
const SASL = 10, SASL_CONTINUE = 11, SASL_FINAL = 12;

function hmac(key: Uint8Array, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

export function sendAuthentication(
  channel: Channel,
  step: number,
  text: string | Uint8Array = "",
): void {
  channel.send("R", (out) => {
    out.u32(step);
    out.append(Buffer.from(text));
  });
}

export async function challenge(
  channel: Channel,
  step: number,
  text?: string | Uint8Array,
): Promise<Message> {
  sendAuthentication(channel, step, text);
  const response = await channel.read(MAX_MESSAGE_BYTES);
  if (response.type !== "p") {
    throw protocolViolation(`expected ${step >= SASL ? "SASL" : "password"} response`);
  }
  return response;
}

export class ScramVerifier {
  private constructor(
    readonly salt: Buffer,
    readonly iterations: number,
    readonly storedKey: Buffer,
    readonly serverKey: Buffer,
  ) {}

  static of(password: string, salt?: Buffer, iterations?: number): ScramVerifier {
    return ScramVerifier.parse(scramSecret(password, salt, iterations))!;
  }

  /** Reads the form that `pg_authid` holds. */
  static parse(stored: string): ScramVerifier | undefined {
    const [, iterations, ...parts] =
      /^SCRAM-SHA-256\$([1-9]\d{0,5}):([^$]+)\$([^:]+):(.+)$/.exec(stored) ?? [];
    const [salt, storedKey, serverKey] = parts.map((part) => Buffer.from(part, "base64"));
    if (storedKey?.length !== 32) return undefined;
    return new ScramVerifier(salt!, Number(iterations), storedKey, serverKey!);
  }

  /** A verifier that no password satisfies. Its salt is stable, so it does not reveal that a role is missing. */
  static decoy(user: string): ScramVerifier {
    const salt = hmac(DECOY_KEY, user).subarray(0, 16);
    return new ScramVerifier(salt, ITERATIONS, randomBytes(32), randomBytes(32));
  }

  matches(password: string): boolean {
    const given = ScramVerifier.of(password, this.salt, this.iterations);
    return isSameDigest(given.storedKey, this.storedKey);
  }

  /** Whether the client proves that it knows the password, or else `alternative`. */
  async verify(
    channel: Channel,
    certificateHash: Uint8Array | undefined,
    alternative?: string,
  ): Promise<boolean> {
    const offered = certificateHash ? [BOUND_MECHANISM, MECHANISM] : [MECHANISM];
    const initial = await challenge(channel, SASL, `${offered.join("\0")}\0\0`);
    const mechanism = initial.string();
    const first = offered.includes(mechanism) &&
      /^([^,]+),,(n=[^,]*,r=([!-+\--~]+))$/.exec(String(initial.sized()));
    if (!first) throw protocolViolation("malformed SCRAM message");
    const binding = channelBinding(mechanism, first[1]!, certificateHash);
    const nonce = first[3] + randomBytes(18).toString("base64");
    const serverFirst = `r=${nonce},s=${this.salt.toString("base64")},i=${this.iterations}`;
    const [withoutProof, proof = ""] = String(
      (await challenge(channel, SASL_CONTINUE, serverFirst)).body,
    ).split(",p=");
    if (withoutProof !== `c=${binding},r=${nonce}`) {
      throw protocolViolation("malformed SCRAM message");
    }
    const transcript = `${first[2]},${serverFirst},${withoutProof}`;
    const accept = ({ storedKey, serverKey }: ScramVerifier): boolean => {
      const signature = hmac(storedKey, transcript);
      const clientKey = Buffer.from(proof, "base64").map((byte, i) => byte ^ signature[i]!);
      if (!isSameDigest(digestOf(clientKey), storedKey)) return false;
      const final = `v=${hmac(serverKey, transcript).toString("base64")}`;
      sendAuthentication(channel, SASL_FINAL, final);
      return true;
    };
    if (accept(this)) return true;
    return alternative !== undefined &&
      accept(
        alternativeVerifier(`${this.iterations} ${this.salt.toString("base64")} ${alternative}`),
      );
  }
}

/** By the iterations, the salt and the password. Deriving its keys takes milliseconds, too long for each login. */
const alternativeVerifier = memoize((key: string): ScramVerifier => {
  const [iterations, salt, ...words] = key.split(" ");
  return ScramVerifier.of(words.join(" "), Buffer.from(salt!, "base64"), Number(iterations));
});

/** The value that the client must send as `c=`. The flag "y" says that it saw no offer of channel binding. */
function channelBinding(mechanism: string, flag: string, hash: Uint8Array | undefined): string {
  const isBound = mechanism === BOUND_MECHANISM;
  const allowed = isBound ? ["p=tls-server-end-point"] : hash ? ["n"] : ["n", "y"];
  if (!allowed.includes(flag)) throw protocolViolation("SCRAM channel binding negotiation error");
  return Buffer.concat([Buffer.from(`${flag},,`), ...isBound ? [hash!] : []]).toString("base64");
}
