/** Turns the forms in which JWT keys are given into keys of Web Crypto, and refuses weak ones. */
import { builtIn, requireBuiltIn } from "../../_internal/built_in.ts";
import { decodeBase64Loosely, viewBase64Loosely } from "../../_internal/bytes/base64.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { formatPem, readPem } from "../../_internal/pem.ts";
import type { JwtAlgorithm, JwtKey } from "./jwt.ts";
import { refuseUnexpanded } from "../../_internal/net/literal_secret.ts";
import { isSameDigest } from "../../_internal/net/secret.ts";

type Usage = "sign" | "verify";
/** A key in a form that Web Crypto imports. */
type Material =
  | { format: "jwk"; data: JsonWebKey }
  | { format: "raw" | "spki" | "pkcs8"; data: Uint8Array<ArrayBuffer> };

/** RFC 7518, sections 3.3 and 3.5. */
const MIN_RSA_BITS = 2_048;
const MIN_SECRET_BYTES = 16;

interface Scheme {
  key: AlgorithmIdentifier | RsaHashedImportParams | EcKeyImportParams | HmacImportParams;
  sign: AlgorithmIdentifier | RsaPssParams | EcdsaParams;
}

/** @throws {TypeError} If the algorithm is unknown. */
export function schemeOf(algorithm: JwtAlgorithm): Scheme {
  const hash = `SHA-${algorithm.slice(2)}`;
  switch (algorithm.slice(0, 2)) {
    case "HS":
      return { key: { name: "HMAC", hash }, sign: "HMAC" };
    case "RS":
      return { key: { name: "RSASSA-PKCS1-v1_5", hash }, sign: "RSASSA-PKCS1-v1_5" };
    case "PS":
      return {
        key: { name: "RSA-PSS", hash },
        sign: { name: "RSA-PSS", saltLength: Number(algorithm.slice(2)) / 8 },
      };
    case "ES":
      return {
        key: {
          name: "ECDSA",
          namedCurve: algorithm === "ES512" ? "P-521" : `P-${algorithm.slice(2)}`,
        },
        sign: { name: "ECDSA", hash },
      };
    case "Ed":
      return { key: "Ed25519", sign: "Ed25519" };
    default:
      throw new TypeError(`There is no algorithm "${algorithm}"`);
  }
}

/** Imported keys, by the object that they were given as. */
const imported = new WeakMap<object, Map<string, Promise<CryptoKey>>>();

/** @throws {TypeError} If the key is weak, or does not fit the algorithm. */
export function importKey(key: JwtKey, algorithm: JwtAlgorithm, usage: Usage): Promise<CryptoKey> {
  if (key instanceof CryptoKey) return Promise.resolve(checkStrength(key));
  if (typeof key === "string") return importFresh(key, algorithm, usage);
  let own = imported.get(key);
  if (own === undefined) imported.set(key, own = new Map());
  const name = `${algorithm} ${usage}`;
  return getOrInsert(own, name, () => importFresh(key, algorithm, usage));
}

/** Checks the signature of a text. The signature is in Base64 for URLs. */
export type Verifier = (text: string, signature: string) => boolean | Promise<boolean>;

const HMAC_HASHES: Partial<Record<JwtAlgorithm, string>> = {
  HS256: "sha256",
  HS384: "sha384",
  HS512: "sha512",
};

/** Verifiers, by the object that their key was given as. */
const verifiers = new WeakMap<object, Map<JwtAlgorithm, Verifier>>();

/** @throws {TypeError} If the key is weak, or does not fit the algorithm. */
export function verifierOf(key: JwtKey, algorithm: JwtAlgorithm): Verifier {
  if (typeof key === "string") return makeVerifier(key, algorithm);
  const byAlgorithm = getOrInsert(verifiers, key, () => new Map<JwtAlgorithm, Verifier>());
  return getOrInsert(byAlgorithm, algorithm, () => makeVerifier(key, algorithm));
}

function makeVerifier(key: JwtKey, algorithm: JwtAlgorithm): Verifier {
  const hash = HMAC_HASHES[algorithm];
  const nodeCrypto = builtIn("node:crypto");
  // Web Crypto hands each check to another thread, which costs many times as much as an HMAC.
  if (hash && nodeCrypto && (typeof key === "string" || key instanceof Uint8Array)) {
    const secret = materialOf(key, algorithm, "verify").data as Uint8Array;
    return (text, signature) => {
      const expected = nodeCrypto.createHmac(hash, secret).update(text).digest();
      return isSameDigest(expected, viewBase64Loosely(signature));
    };
  }

  const { sign: scheme } = schemeOf(algorithm);
  let ready: CryptoKey | undefined;
  return async (text, signature) => {
    ready ??= await importKey(key, algorithm, "verify");
    const signed = new TextEncoder().encode(text);
    return await crypto.subtle.verify(scheme, ready, decodeBase64Loosely(signature), signed);
  };
}

/** Throws the `TypeError` that verifying would, as far as that shows without an import. */
export function checkVerifyingKey(key: JwtKey, algorithm: JwtAlgorithm): void {
  if (key instanceof CryptoKey) return void checkStrength(key);
  const { format, data } = materialOf(key, algorithm, "verify");
  if (format !== "spki") return;
  const parsed = builtIn("node:crypto")?.createPublicKey(formatPem("PUBLIC KEY", data));
  checkRsaBits(parsed?.asymmetricKeyDetails?.modulusLength);
}

/** Whether a JWK is meant for signatures (RFC 7517, sections 4.2 and 4.3), and long enough. */
export function isSignatureKey({ use = "sig", key_ops: operations, n }: JsonWebKey): boolean {
  const mayBeUsed = operations === undefined ||
    (Array.isArray(operations) && operations.some((name) => name === "sign" || name === "verify"));
  if (use !== "sig" || !mayBeUsed) return false;
  if (typeof n !== "string") return true;
  return BigInt(`0x0${decodeBase64Loosely(n).toHex()}`).toString(2).length >=
    MIN_RSA_BITS;
}

function checkRsaBits(bits = Infinity): void {
  if (bits >= MIN_RSA_BITS) return;
  throw new TypeError(`Cannot use an RSA key of ${bits} bits: it needs at least ${MIN_RSA_BITS}`);
}

function checkStrength(key: CryptoKey): CryptoKey {
  checkRsaBits((key.algorithm as Partial<RsaKeyAlgorithm>).modulusLength);
  return key;
}

async function importFresh(
  key: Exclude<JwtKey, CryptoKey>,
  algorithm: JwtAlgorithm,
  usage: Usage,
): Promise<CryptoKey> {
  const { key: scheme } = schemeOf(algorithm);
  const { format, data } = materialOf(key, algorithm, usage);
  return checkStrength(
    format === "jwk"
      ? await crypto.subtle.importKey(format, data, scheme, false, [usage])
      : await crypto.subtle.importKey(format, data, scheme, false, [usage]),
  );
}

function materialOf(
  key: Exclude<JwtKey, CryptoKey>,
  algorithm: JwtAlgorithm,
  usage: Usage,
): Material {
  if (typeof key === "object" && !(key instanceof Uint8Array)) {
    if (!isSignatureKey(key)) {
      throw new TypeError(
        `Cannot use a JWK that is not for signatures, or has fewer than ${MIN_RSA_BITS} bits of RSA`,
      );
    }
    // Web Crypto is stricter about these than the providers who publish keys.
    const { use: _use, key_ops: _operations, alg: _algorithm, ...data } = key;
    return { format: "jwk", data };
  }
  const bytes = typeof key === "string" ? new TextEncoder().encode(key) : key;
  const text = typeof key === "string" ? key : new TextDecoder().decode(key);
  if (!algorithm.startsWith("HS")) return fromPem(text, algorithm, usage);
  if (text.includes("-----BEGIN ")) {
    // Otherwise anyone who knows the public key could sign with it.
    throw new TypeError(`Cannot use a key pair for ${algorithm}: it needs a secret`);
  }
  refuseUnexpanded("the secret of a JWT", text);
  if (bytes.length < MIN_SECRET_BYTES) {
    throw new TypeError(`Cannot use a secret of fewer than ${MIN_SECRET_BYTES} bytes`);
  }
  return { format: "raw", data: new Uint8Array(bytes) };
}

function fromPem(pem: string, algorithm: JwtAlgorithm, usage: Usage): Material {
  const wanted = usage === "sign"
    ? /^(?:RSA |EC )?PRIVATE KEY$/
    : /^(?:(?:RSA |EC )?(?:PUBLIC|PRIVATE) KEY|CERTIFICATE)$/;
  const block = readPem(pem).find(({ label }) => wanted.test(label));
  if (block === undefined) {
    const kind = usage === "sign" ? "an unencrypted private key" : "a key or a certificate";
    throw new TypeError(`A key for ${algorithm} must be a JWK, or PEM text with ${kind}`);
  }
  const { label, bytes, text } = block;
  const converter = () => requireBuiltIn("node:crypto", `convert the ${label} to PKCS #8 or SPKI`);
  if (usage === "sign") {
    if (label === "PRIVATE KEY") return { format: "pkcs8", data: bytes };
    const data = converter().createPrivateKey(text).export({ type: "pkcs8", format: "der" });
    return { format: "pkcs8", data: new Uint8Array(data) };
  }
  if (label === "PUBLIC KEY") return { format: "spki", data: bytes };
  const { createPublicKey, X509Certificate } = converter();
  const key = label === "CERTIFICATE" ? new X509Certificate(text).publicKey : createPublicKey(text);
  return { format: "spki", data: new Uint8Array(key.export({ type: "spki", format: "der" })) };
}
