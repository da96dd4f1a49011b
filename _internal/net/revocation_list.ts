/**
 * Lists of revoked certificates (RFC 5280, section 5): the runtime's TLS accepts them but ignores them.
 *
 * A list is a sequence of the signed part, the algorithm and the signature. The signed part holds a
 * version, the algorithm, the issuer, this update, the next one, and serial numbers with dates.
 */
import { Buffer } from "node:buffer";
import type { X509Certificate } from "node:crypto";
import { requireBuiltIn } from "../built_in.ts";
import { DER, type DerElement, derElements } from "../der.ts";
import { readPem } from "../pem.ts";

/** The digests of signature algorithms, by their identifiers; Ed25519 has none. */
const DIGESTS: Readonly<Record<string, string | null>> = {
  "2a864886f70d01010b": "sha256",
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  "2a8648ce3d040302": "sha256",
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
  "2b6570": null,
};

function encodeHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

function timeOf({ tag, content }: DerElement): number {
  const text = new TextDecoder().decode(content);
  const year = tag === DER.generalizedTime
    ? text.slice(0, 4)
    : `${text < "50" ? "20" : "19"}${text.slice(0, 2)}`;
  const [month, day, hour, minute, second] = text.slice(tag === DER.generalizedTime ? 4 : 2)
    .match(/\d\d/g) ?? [];
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second ?? "00"}Z`);
}

/** Upper-case hexadecimal digits without zeros in front, as certificates state their numbers. */
function serialOf(bytes: Uint8Array): string {
  return encodeHex(bytes).replace(/^0+(?=.)/, "").toUpperCase();
}

/** The serial numbers that an authority has revoked. */
export class RevocationList {
  readonly #serials = new Set<string>();
  readonly #signers: readonly X509Certificate[];
  readonly #nextUpdateMs: number;

  /**
   * Reads all lists of a PEM text.
   *
   * @throws {TypeError} If it has none, or one that none of the authorities has signed.
   */
  static read(pem: string, authorities: readonly X509Certificate[]): RevocationList[] {
    const blocks = readPem(pem).filter(({ label }) => label === "X509 CRL");
    if (blocks.length === 0) throw new TypeError("This is not a revocation list in PEM form");
    return blocks.map(({ bytes }) => new RevocationList(bytes, authorities));
  }

  private constructor(list: Uint8Array, authorities: readonly X509Certificate[]) {
    const [signed, algorithm, signature] = derElements(derElements(list)[0]!.content);
    if (signature === undefined) throw new TypeError("The revocation list is damaged");
    const digest = DIGESTS[encodeHex(derElements(algorithm!.content)[0]!.content)];
    if (digest === undefined) {
      throw new TypeError("The revocation list is signed in an unknown way");
    }
    // The first byte says how many bits are unused: none.
    const bytes = signature.content.subarray(1);
    this.#signers = authorities.filter(({ publicKey }) => {
      try {
        return requireBuiltIn("node:crypto", "serve TLS").verify(
          digest,
          signed!.whole,
          publicKey,
          bytes,
        );
      } catch {
        return false; // a key of another kind
      }
    });
    if (this.#signers.length === 0) {
      throw new TypeError("No authority has signed the revocation list");
    }
    const parts = derElements(signed!.content);
    const times = parts.filter(({ tag }) => tag === DER.utcTime || tag === DER.generalizedTime);
    this.#nextUpdateMs = times[1] === undefined ? Infinity : timeOf(times[1]);
    const entries = parts[parts.indexOf(times.at(-1)!) + 1];
    if (entries?.tag !== DER.sequence) return;
    for (const entry of derElements(entries.content)) {
      const [serial] = derElements(entry.content);
      if (serial?.tag === DER.integer) this.#serials.add(serialOf(serial.content));
    }
  }

  /** Whether a certificate is refused: all are once the next list is due, as this one may miss them. */
  refuses({ serialNumber }: X509Certificate, issuer: X509Certificate, nowMs: number): boolean {
    if (nowMs > this.#nextUpdateMs) return true;
    // A serial number is unique only among the certificates of one issuer.
    return this.#signers.includes(issuer) &&
      this.#serials.has(serialNumber.replace(/^0+(?=.)/, "").toUpperCase());
  }
}

/**
 * Whether a client's chain leads to an authority without passing a revoked certificate. The client
 * chooses what it presents, so each link is verified here, whatever the handshake has accepted.
 *
 * @param presented The client's certificate, followed by its intermediates.
 */
export function hasUnrevokedPath(
  presented: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  lists: readonly RevocationList[],
  nowMs: number,
): boolean {
  const candidates = new Set([...authorities, ...presented.slice(1).filter(({ ca }) => ca)]);
  let isAnchored = false;
  for (let subject = presented[0]!;;) {
    const issuer = [...candidates].find((each) =>
      each.subject === subject.issuer && subject.verify(each.publicKey)
    );
    if (issuer === undefined) return isAnchored;
    if (lists.some((list) => list.refuses(subject, issuer, nowMs))) return false;
    // The walk goes on above an authority, which may be an intermediate that the root has revoked.
    isAnchored ||= authorities.includes(issuer);
    candidates.delete(issuer);
    subject = issuer;
  }
}
