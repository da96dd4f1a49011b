/**
 * The certificates of applications' own domains. One node at a time orders, and all share the results through etcd,
 * below the cluster's prefix:
 *
 *     acme/domains/DOMAIN      {"version":1,"cert":PEM,"key":SEALED,"failure":{"count","retryMs","reason"}}
 *     acme/challenges/TOKEN    the response to a challenge, for as long as its order runs
 *     acme/lock/
 *
 * SEALED is the key as sealing.ts encrypts it, with a random nonce and the domain as the associated data.
 */
import { Buffer } from "node:buffer";
import { randomBytes, X509Certificate } from "node:crypto";
import { join } from "@std/path";
import { backoffMs } from "../../../_internal/backoff.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import type { TlsCertificate } from "../../../_internal/net/server_tls.ts";
import { pemCertificates } from "../../../_internal/pem.ts";
import { abortable } from "../../../_internal/sync/abortable.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { KeyValue } from "../../../servers/etcd/client.ts";
import { AcmeClient, AcmeError, type AcmeOptions } from "../../../web/http2/mod.ts";
import type { Member } from "../contract.ts";
import { decrypt, deriveKey, encrypt, NONCE_BYTES } from "../sealing.ts";

export type MeshAcmeOptions = Omit<AcmeOptions, "folder" | "onChallenge">;

const ETCD_RETRY_MS = 5_000, HOUR_MS = 3_600_000;
const AFTER_OUTAGE = { baseMs: 5_000, maxMs: HOUR_MS, jitter: 0.25 };
/** Let's Encrypt allows five failed validations of a name in an hour. */
const AFTER_REFUSAL = { baseMs: 60_000, maxMs: HOUR_MS, multiplier: 4, jitter: 0 };

interface Stored {
  version: 1;
  cert?: string | undefined;
  key?: string | undefined;
  failure?: { count: number; retryMs: number; reason: string };
}

interface Entry {
  stored: Stored;
  certificate: TlsCertificate | undefined;
  /** When to order, in epoch milliseconds. */
  dueMs: number;
}

/** A certificate is renewed when a third of its time is left, as `AcmeClient` has it. */
function renewalOf(cert: string): number {
  const { validFrom, validTo } = new X509Certificate(pemCertificates(cert)[0]!);
  return Date.parse(validTo) - (Date.parse(validTo) - Date.parse(validFrom)) / 3;
}

export class Certificates {
  readonly #member: Member;
  readonly #options: MeshAcmeOptions;
  readonly #log: Log;
  readonly #onChange: () => void;
  readonly #prefix: string;
  readonly #cipherKey: Uint8Array;
  readonly #entries = new Map<string, Entry>();

  readonly #closing = new AbortController();
  #domains: readonly string[] = [];
  #watching: Promise<void> | undefined;
  #isLoaded = false;
  #isOrdering = false;

  constructor(member: Member, options: MeshAcmeOptions, log: Log, onChange: () => void) {
    this.#member = member;
    this.#options = options;
    this.#log = log;
    this.#onChange = onChange;
    this.#prefix = `${member.prefix}acme/`;
    this.#cipherKey = deriveKey(member.secretKey, "certificates");
    // Wrong options fail the start of the node, not its first order.
    this.#newClient()[Symbol.dispose]();
  }

  #newClient(onChallenge: AcmeOptions["onChallenge"] = () => {}): AcmeClient {
    return new AcmeClient({
      ...this.#options,
      folder: join(this.#member.folder, "mesh", "acme"),
      onChallenge,
    });
  }

  get current(): TlsCertificate[] {
    return this.#domains.flatMap((domain) => this.#entries.get(domain)?.certificate ?? []);
  }

  has(domain: string): boolean {
    return this.#entries.get(domain)?.certificate !== undefined;
  }

  problems(): string[] {
    return this.#domains.flatMap((domain) => {
      const reason = this.#entries.get(domain)?.stored.failure?.reason;
      return reason === undefined ? [] : `Cannot get a certificate for ${domain}: ${reason}`;
    });
  }

  setDomains(all: Iterable<string>): void {
    const domains = [...all].filter((each) =>
      each.includes(".") && !/\.(?:local|localhost)$/.test(each)
    );
    if (domains.join() === this.#domains.join()) return;
    this.#domains = domains;
    this.#watching ??= this.#watch();
    this.#onChange();
  }

  /** Returns the response to a challenge of any node. */
  async challenge(token: string): Promise<string | undefined> {
    const found = this.#member.etcd.get(`${this.#prefix}challenges/${token}`, {
      timeoutMs: ETCD_RETRY_MS,
    });
    return (await found.catch(() => undefined))?.text();
  }

  async #watch(): Promise<void> {
    const { etcd } = this.#member, { signal } = this.#closing, prefix = `${this.#prefix}domains/`;
    while (!signal.aborted) {
      try {
        // A node that restarts without a quorum still finds its certificates.
        const all = await etcd.list({ prefix }, { serializable: true, signal });
        for (const each of all) this.#read(each);
        this.#isLoaded = true;
        this.#onChange();
        const watch = etcd.watch({ prefix }, { signal });
        await watch.ready;
        for (const each of await etcd.list({ prefix }, { signal })) this.#read(each);
        this.#onChange();
        for await (const { type, kv } of watch) {
          if (type === "put") this.#read(kv);
          else this.#entries.delete(kv.name.slice(prefix.length));
          this.#onChange();
        }
      } catch (error) {
        if (!signal.aborted) this.#log(logEntry("warn", "certificates were not read", { error }));
      }
      await sleep(ETCD_RETRY_MS, { signal }).catch(() => {});
    }
  }

  #read(kv: KeyValue): void {
    const domain = kv.name.slice(kv.name.lastIndexOf("/") + 1);
    try {
      const stored = kv.json() as Stored, { cert, key, failure } = stored;
      const certificate = cert && key ? { cert, key: this.#unseal(domain, key) } : undefined;
      const dueMs = failure?.retryMs ?? renewalOf(cert!);
      this.#entries.set(domain, { stored, certificate, dueMs });
    } catch (error) {
      this.#entries.delete(domain);
      this.#log(logEntry("warn", "a damaged certificate is ordered again", { domain, error }));
    }
  }

  #isDue(domain: string): boolean {
    return (this.#entries.get(domain)?.dueMs ?? 0) <= systemClock.now();
  }

  /** Orders a certificate if one is due. */
  tick(): void {
    const domain = this.#isLoaded && !this.#isOrdering &&
      this.#domains.find((each) => this.#isDue(each));
    if (!domain) return;
    this.#isOrdering = true;
    const { signal } = this.#closing;
    this.#order(domain).catch(async (error) => {
      if (signal.aborted) return;
      this.#log(logEntry("warn", "certificate was not ordered", { domain, error }));
      await sleep(ETCD_RETRY_MS, { signal }).catch(() => {});
    }).finally(() => this.#isOrdering = false);
  }

  async #order(domain: string): Promise<void> {
    const { etcd } = this.#member,
      { signal } = this.#closing,
      key = `${this.#prefix}domains/${domain}`;
    await using _lock = await etcd.lock(`${this.#prefix}lock`, { signal });
    const present = await etcd.get(key, { signal });
    if (present !== undefined) this.#read(present);
    if (!this.#isDue(domain)) return;
    await using lease = await etcd.lease({ signal });
    using client = this.#newClient(async (token, text) => {
      await etcd.put(`${this.#prefix}challenges/${token}`, text, { lease: lease.id, signal });
    });
    const before = this.#entries.get(domain)?.stored;
    let stored: Stored;
    try {
      const made = await orderWith(client, domain, signal);
      stored = { version: 1, cert: made.cert, key: this.#seal(domain, made.key) };
    } catch (error) {
      const count = before?.failure?.count ?? 0, reason = (error as Error).message;
      const waitMs = backoffMs(count, error instanceof AcmeError ? AFTER_REFUSAL : AFTER_OUTAGE);
      stored = {
        version: 1,
        ...before,
        failure: { count: count + 1, retryMs: systemClock.now() + waitMs, reason },
      };
    }
    await etcd.put(key, JSON.stringify(stored), { signal });
    const details = { domain, reason: stored.failure?.reason };
    this.#log(
      logEntry(
        stored.failure ? "warn" : "info",
        `certificate was ${stored.failure ? "not " : ""}obtained`,
        details,
      ),
    );
  }

  #seal(domain: string, text: string): string {
    return encrypt(this.#cipherKey, randomBytes(NONCE_BYTES), Buffer.from(text), domain);
  }

  #unseal(domain: string, sealed: string): string {
    return decrypt(this.#cipherKey, sealed, domain).toString();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#watching;
  }
}

/** `certificate()` hides a failed renewal behind the old certificate, and `keep()` reports it. */
async function orderWith(
  client: AcmeClient,
  domain: string,
  signal: AbortSignal,
): Promise<TlsCertificate> {
  const kept = client.stored([domain]);
  if (kept !== undefined && renewalOf(kept.cert) > systemClock.now()) return kept;
  const { promise, resolve, reject } = Promise.withResolvers<TlsCertificate>();
  using _keeping = client.keep([domain], resolve, { onError: reject });
  return await abortable(promise, signal);
}
