import { Buffer } from "node:buffer";
import { createHash, createPrivateKey, createPublicKey, sign } from "node:crypto";
import { encodeBase64Url } from "@std/encoding";
import { PEM_TEXTS } from "../../_internal/net/server_tls.ts";
import { pemCertificates } from "../../_internal/pem.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { sleep, systemClock, timeoutSignal, type Timer } from "../../_internal/time.ts";
import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import { newKey } from "../../_internal/x509.ts";
import type { Handler } from "../handler.ts";
import { AcmeFolder, type StoredCertificate } from "./_acme_folder.ts";
import { makeRequest } from "./_csr.ts";
import type { TlsCertificate } from "./tls_server.ts";

const KEEP_RULES = { signal: "signal", onError: "function" } as const;

const RULES: OptionRules<AcmeOptions> = {
  directoryUrl: either("string", "url"),
  folder: "string",
  contact: "string",
  agreesToTerms: "boolean",
  caCerts: PEM_TEXTS,
  onChallenge: "function",
};
const POLICY = { required: ["folder"], aliases: { directory: "directoryUrl", email: "contact" } };

/** The directory URL of Let's Encrypt. */
export const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";

/** Options of an {@linkcode AcmeClient}. */
export interface AcmeOptions {
  /** The authority's directory. @default {LETS_ENCRYPT} */
  directoryUrl?: string;
  /** Where the account's key, certificates and their keys are kept. Others must not be able to read it. */
  folder: string;
  /** A contact address for the authority, such as `mailto:admin@example.com`. */
  contact?: string;
  /**
   * Agrees to the authority's terms of service. It must be `true`.
   */
  agreesToTerms: boolean;
  /** Further root certificates to trust for the connection to the authority, as PEM text. */
  caCerts?: string[];
  /**
   * Awaited before the authority checks a name, for a name that leads to several servers: each must respond to
   * `/.well-known/acme-challenge/TOKEN` with the text.
   */
  onChallenge?: (token: string, text: string) => void | Promise<void>;
}

/** A refusal by the authority. `code` is the end of its problem type, such as `rateLimited`. */
export class AcmeError extends Error {
  /** `AcmeError`. */
  override readonly name = "AcmeError";
  /** The problem, as RFC 8555, section 6.7 names it. */
  readonly code: string;

  /** Makes an error. */
  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

const CHALLENGE_PATH = "/.well-known/acme-challenge/";
const MAX_NONCE_TRIES = 10;
const REQUEST_TIMEOUT_MS = 30_000;
const POLL_MS = 1_000;
const MAX_POLLS = 120;
/** A certificate is renewed when a third of its time is left. */
const RENEWAL_PART = 1 / 3;
const RENEWAL_CHECK_MS = 3_600_000;
const AFTER_OUTAGE = { baseMs: 1_000, maxMs: RENEWAL_CHECK_MS, jitter: 0.25 };
/** Let's Encrypt allows five failed validations of a name in an hour. */
const AFTER_REFUSAL = { baseMs: 60_000, maxMs: RENEWAL_CHECK_MS, multiplier: 4, jitter: 0 };
/** An authority that fails in one of these ways has not judged the order. */
const OUTAGE_CODES = ["failed", "serverInternal", "badNonce", "accountDoesNotExist"];

interface Answer {
  // deno-lint-ignore no-explicit-any -- documents of RFC 8555
  body: any;
  location: string;
}

/**
 * Gets certificates from an authority (ACME, RFC 8555) that checks names over HTTP on port 80.
 *
 * @example
 * ```ts ignore
 * import { AcmeClient, http2, serveTls } from "@groundwork/std/web/http2";
 * import { redirectToHttps, serve } from "@groundwork/std/web";
 *
 * const acme = new AcmeClient({ folder: "/var/lib/acme", agreesToTerms: true });
 * serve({ port: 80, hostname: "0.0.0.0" }, acme.handler(() => new Response(null, { status: 404 })));
 * const certificates = [await acme.certificate(["example.com"])];
 * const server = await serveTls({ port: 443, certificates, http2: http2() }, app);
 * acme.keep(["example.com"], (renewed) => server.setCertificates([renewed]));
 * ```
 */
export class AcmeClient {
  readonly #options: AcmeOptions;
  readonly #directoryUrl: string;
  readonly #folder: AcmeFolder;
  readonly #challenges = new Map<string, string>();
  readonly #http: Deno.HttpClient | undefined;
  #directory: Record<string, string> | undefined;
  #nonce: string | undefined;
  #key: string | undefined;
  #account: string | undefined;
  /** Orders run one at a time, since they share the account and the nonce. */
  #lastOrder: Promise<unknown> = Promise.resolve();

  /**
   * Makes a client. It sends no request yet.
   *
   * @throws {TypeError} If the terms of service are not agreed to.
   */
  constructor(options: AcmeOptions) {
    options = checkOptions("AcmeClient", options, RULES, POLICY);
    if (options.agreesToTerms !== true) {
      throw new TypeError("Certificates need your consent to the authority's terms: agreesToTerms");
    }
    this.#options = options;
    this.#directoryUrl = String(options.directoryUrl ?? LETS_ENCRYPT);
    this.#folder = new AcmeFolder(options.folder, this.#directoryUrl);
    const caCerts = options.caCerts?.map((text) => pemCertificates(text).join("") || text);
    this.#http = caCerts === undefined ? undefined : Deno.createHttpClient({ caCerts });
  }

  /** Responds to the authority's challenges, and leaves other requests to a handler. */
  handler(other: Handler): Handler {
    return (request, info) => {
      const { pathname } = new URL(request.url);
      const answer = pathname.startsWith(CHALLENGE_PATH)
        ? this.#challenges.get(pathname.slice(CHALLENGE_PATH.length))
        : undefined;
      return answer === undefined ? other(request, info) : new Response(answer);
    };
  }

  /**
   * Returns the certificate for some names: the stored one until a third of its lifetime is left, and
   * then a new one. If that renewal fails, it returns the stored one as long as it is valid, and
   * {@linkcode keep} tries again. The names must lead to a server with {@linkcode handler} on port 80.
   *
   * @throws {AcmeError} If the authority refuses and no valid certificate is stored.
   * @throws {TypeError} If a name is invalid, or the authority is unreachable in the same case.
   */
  async certificate(names: readonly string[]): Promise<TlsCertificate> {
    try {
      return await this.#renewIfDue(names);
    } catch (error) {
      const stored = this.stored(names);
      if (stored === undefined) throw error;
      return stored;
    }
  }

  /**
   * Returns the stored certificate for some names if it is still valid and comes from this authority.
   * It sends no request, so a server can start with it at once.
   *
   * @throws {TypeError} If a name is invalid.
   */
  stored(names: readonly string[]): TlsCertificate | undefined {
    const stored = this.#folder.load(names);
    return stored !== undefined && stored.toMs > systemClock.now() ? stored.certificate : undefined;
  }

  /**
   * Checks a certificate now and every hour, renews it when a third of its lifetime is left, and
   * passes each new one to `onRenewed`. Failures go to `onError`, or to standard error, and are
   * retried with a backoff: from a second if the authority is down, from a minute if it refuses. Stops
   * with `using`, or when the signal aborts.
   */
  keep(
    names: readonly string[],
    onRenewed: (certificate: TlsCertificate) => void,
    options: { signal?: AbortSignal; onError?: (error: unknown) => void } = {},
  ): Disposable {
    const { signal, onError } = checkOptions("keep()", options, KEEP_RULES);
    let current: string | undefined;
    let isStopped = false;
    let failures = 0;
    let timer: Timer | undefined;
    const check = async () => {
      let waitMs = RENEWAL_CHECK_MS;
      try {
        current ??= this.#folder.load(names)?.certificate.cert ?? "";
        const found = await this.#renewIfDue(names);
        if (!isStopped && found.cert !== current) await onRenewed(found);
        current = found.cert;
        failures = 0;
        const leftMs = msUntilDue(this.#folder.load(names));
        // One that is due on arrival must not start a loop of orders.
        if (leftMs > 0) waitMs = Math.min(waitMs, leftMs + POLL_MS);
      } catch (error) {
        if (isStopped) return;
        waitMs = backoffMs(failures++, isOutage(error) ? AFTER_OUTAGE : AFTER_REFUSAL);
        if (onError !== undefined) onError(error);
        else console.error(`Cannot renew the certificate for ${names.join(", ")}:`, error);
      } finally {
        if (!isStopped) timer = systemClock.after(waitMs, check);
      }
    };
    const stop = () => {
      isStopped = true;
      timer?.cancel();
      signal?.removeEventListener("abort", stop);
    };
    signal?.addEventListener("abort", stop);
    if (signal?.aborted) stop();
    else void check();
    return { [Symbol.dispose]: stop };
  }

  #fresh(names: readonly string[]): TlsCertificate | undefined {
    const stored = this.#folder.load(names);
    return msUntilDue(stored) > 0 ? stored!.certificate : undefined;
  }

  async #renewIfDue(names: readonly string[]): Promise<TlsCertificate> {
    const fresh = this.#fresh(names);
    if (fresh !== undefined) return fresh;
    const renewal = this.#lastOrder.then(async () => {
      // The order before this one may have been for the same names.
      const ordered = this.#fresh(names);
      if (ordered !== undefined) return ordered;
      const made = await this.#order(names);
      this.#folder.save(names, made);
      return made;
    });
    // The authority may have lost the account, so the next order logs in again.
    this.#lastOrder = renewal.catch(() => this.#account = undefined);
    return await renewal;
  }

  async #order(names: readonly string[]): Promise<TlsCertificate> {
    await this.#logIn();
    const identifiers = names.map((value) => ({ type: "dns", value }));
    const order = await this.#post(this.#directory!.newOrder!, { identifiers });
    for (const url of order.body.authorizations) await this.#authorize(url);
    const key = newKey();
    // Given a `Buffer`, `@std/encoding` detaches its memory, which other buffers share.
    const csr = encodeBase64Url(new Uint8Array(makeRequest(names, key)));
    await this.#post(order.body.finalize, { csr });
    const done = await this.#poll(order.location, ["pending", "ready", "processing"]);
    const { body: cert } = await this.#post(done.certificate, undefined);
    return { cert: pemCertificates(cert).join(""), key };
  }

  async #authorize(url: string): Promise<void> {
    const { body } = await this.#post(url, undefined);
    if (body.status === "valid") return;
    const challenge = body.challenges.find(({ type }: { type: string }) => type === "http-01");
    if (challenge === undefined) {
      throw new AcmeError("unsupported", `${body.identifier.value} can't be checked over HTTP`);
    }
    const thumbprint = createHash("sha256").update(JSON.stringify(this.#jwk())).digest("base64url");
    const text = `${challenge.token}.${thumbprint}`;
    this.#challenges.set(challenge.token, text);
    try {
      await this.#options.onChallenge?.(challenge.token, text);
      await this.#post(challenge.url, {});
      await this.#poll(url, ["pending"]);
    } finally {
      this.#challenges.delete(challenge.token);
    }
  }

  /** Polls until the status is no longer one of `waiting`. */
  // deno-lint-ignore no-explicit-any -- as above
  async #poll(url: string, waiting: readonly string[]): Promise<any> {
    for (let count = 0; count < MAX_POLLS; count++) {
      const { body } = await this.#post(url, undefined);
      if (body.status === "valid") return body;
      if (!waiting.includes(body.status)) {
        // deno-lint-ignore no-explicit-any -- as above
        const failed = body.challenges?.find(({ error }: any) => error !== undefined);
        throw toError(
          failed?.error ?? body.error ?? { detail: `The authority says: ${body.status}` },
        );
      }
      await sleep(POLL_MS);
    }
    throw new AcmeError("timeout", "The authority takes too long");
  }

  async #logIn(): Promise<void> {
    if (this.#account !== undefined) return;
    const { contact } = this.#options;
    const { response, text } = await this.#fetch(this.#directoryUrl);
    this.#directory = response.ok && isJson(response) ? JSON.parse(text) : undefined;
    if (this.#directory?.newAccount === undefined) {
      throw toError({ detail: `The authority sent no directory (status ${response.status})` });
    }
    this.#key = this.#folder.accountKey(newKey);
    const { location } = await this.#post(this.#directory!.newAccount!, {
      termsOfServiceAgreed: true,
      ...(contact === undefined ? {} : { contact: [contact] }),
    });
    this.#account = location;
  }

  /** The account's public key, its members in the order that its thumbprint needs (RFC 7638). */
  #jwk(): Record<string, string> {
    const { crv, kty, x, y } = createPublicKey(this.#key!).export({ format: "jwk" });
    return { crv: crv!, kty: kty!, x: x!, y: y! };
  }

  /** Sends a signed request; without a payload it only asks for a document. */
  async #post(url: string, payload: object | undefined): Promise<Answer> {
    for (let count = 0;; count++) {
      const nonce = this.#nonce ?? await this.#newNonce();
      this.#nonce = undefined;
      const who = this.#account === undefined ? { jwk: this.#jwk() } : { kid: this.#account };
      const protectedText = encode(JSON.stringify({ alg: "ES256", nonce, url, ...who }));
      const payloadText = payload === undefined ? "" : encode(JSON.stringify(payload));
      const signature = sign("sha256", Buffer.from(`${protectedText}.${payloadText}`), {
        key: createPrivateKey(this.#key!),
        dsaEncoding: "ieee-p1363",
      });
      const { response, text } = await this.#fetch(url, {
        method: "POST",
        headers: { "content-type": "application/jose+json" },
        body: JSON.stringify({
          protected: protectedText,
          payload: payloadText,
          signature: signature.toString("base64url"),
        }),
      });
      this.#nonce = response.headers.get("replay-nonce") ?? undefined;
      const body = isJson(response) ? JSON.parse(text) : text;
      if (response.ok) return { body, location: response.headers.get("location") ?? "" };
      const error = toError(
        isJson(response) ? body : { detail: `The authority responded ${response.status}` },
      );
      if (error.code !== "badNonce" || count >= MAX_NONCE_TRIES) throw error;
    }
  }

  async #newNonce(): Promise<string> {
    const { response } = await this.#fetch(this.#directory!.newNonce!, { method: "HEAD" });
    return response.headers.get("replay-nonce") ?? "";
  }

  async #fetch(url: string, init: RequestInit = {}): Promise<{ response: Response; text: string }> {
    using timeout = timeoutSignal(REQUEST_TIMEOUT_MS);
    const client = this.#http && { client: this.#http };
    const response = await fetch(url, { ...init, ...client, signal: timeout.signal });
    return { response, text: await response.text() };
  }

  /** Closes the connections to the authority. */
  [Symbol.dispose](): void {
    this.#http?.close();
  }
}

function msUntilDue(stored: StoredCertificate | undefined): number {
  if (stored === undefined) return 0;
  const { fromMs, toMs } = stored;
  return toMs - (toMs - fromMs) * RENEWAL_PART - systemClock.now();
}

/** `fetch()` fails with a `TypeError`, or with its signal's `TimeoutError`. */
function isOutage(error: unknown): boolean {
  if (error instanceof AcmeError) return OUTAGE_CODES.includes(error.code);
  return error instanceof TypeError || error instanceof DOMException;
}

function isJson({ headers }: Response): boolean {
  return /json/.test(headers.get("content-type") ?? "");
}

function encode(text: string): string {
  return encodeBase64Url(new TextEncoder().encode(text));
}

function toError(problem: { type?: string; detail?: string }): AcmeError {
  const code = problem.type?.replace(/^.*:/, "") ?? "failed";
  return new AcmeError(code, `No certificate: ${problem.detail ?? code}`);
}
