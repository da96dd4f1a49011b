/** The certificates of a configuration's sites, kept current from their files and by ACME. */
import { X509Certificate } from "node:crypto";
import { type Log, logEntry } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { CertificateWatch } from "../../_internal/net/certificate_watch.ts";
import {
  loadCertificates,
  type LoadedCertificate,
  type TlsCertificate,
  type TlsFiles,
} from "../../_internal/net/server_tls.ts";
import { pemCertificates } from "../../_internal/pem.ts";
import { certify, nameOf, newKey, OID } from "../../_internal/x509.ts";
import type { Handler } from "../internal.ts";
import { AcmeClient } from "../http2/internal.ts";
import type { ProxyConfig } from "./_config.ts";

/** The place of one certificate. */
interface Slot {
  /** Equal in two configurations if the slot can be kept. */
  readonly key: string;
  readonly hosts: readonly string[];
  readonly source: TlsFiles | "acme";
  certificate: TlsCertificate | undefined;
  /** Present once the certificate is being kept current. */
  stop?: () => void;
  watch?: CertificateWatch;
}

/** @throws {Error} If the files are unusable, or the certificate is not for all of the hosts. */
function loadFor(hosts: readonly string[], files: TlsFiles): TlsCertificate {
  const [{ cert, key, leaf }] = loadCertificates(files) as [LoadedCertificate];
  const names = (leaf.subjectAltName ?? "").toLowerCase().split(", ");
  const missing = hosts.find((host) =>
    !host.startsWith("[") &&
    ![`dns:${host}`, `dns:${host.replace(/^[^.]+/, "*")}`, `ip address:${host}`]
      .some((name) => names.includes(name))
  );
  if (missing === undefined) return { cert, key };
  throw new TypeError(`Cannot use "${files.certFile}": it is not a certificate for ${missing}`);
}

export class Certificates {
  readonly #log: Log;
  readonly #onChange: () => void;
  #slots: readonly Slot[] = [];
  #acme: { readonly key: string; readonly client: AcmeClient } | undefined;
  #placeholder: TlsCertificate | undefined;

  constructor(log: Log, onChange: () => void) {
    this.#log = log;
    this.#onChange = onChange;
  }

  /** The default one first. Never empty. */
  get current(): TlsCertificate[] {
    const present = this.#slots.flatMap(({ certificate }) => certificate ?? []);
    return present.length > 0 ? present : [this.#placeholder ??= makePlaceholder()];
  }

  /** The end of each certificate's validity in epoch milliseconds, by its site; 0 if it is missing. */
  expiries(): [site: string, atMs: number][] {
    return this.#slots.map(({ hosts, certificate }) => {
      const leaf = certificate && new X509Certificate(pemCertificates(certificate.cert)[0]!);
      return [hosts[0] ?? "", leaf ? Date.parse(leaf.validTo) : 0];
    });
  }

  /** Responds to the authority's challenges, and leaves other requests to a handler. */
  withChallenges(other: Handler): Handler {
    return (request, info) => (this.#acme?.client.handler(other) ?? other)(request, info);
  }

  /**
   * Reads the certificates of a configuration. Nothing changes until `commit()`, and nothing is
   * ordered until {@linkcode keep}.
   *
   * @throws {Error} If a file or a name is unusable.
   */
  prepare({ sites, acme: options, defaultCertificate }: ProxyConfig): Disposable & {
    commit(): void;
  } {
    const acmeKey = JSON.stringify(options);
    const acme = acmeKey === this.#acme?.key
      ? this.#acme
      : options && { key: acmeKey, client: new AcmeClient(options) };
    const discard = () => acme === this.#acme ? undefined : acme?.client[Symbol.dispose]();
    try {
      const slots = [{ hosts: [], certificate: defaultCertificate }, ...sites]
        .flatMap(({ hosts, certificate: source }): Slot[] => {
          if (!source) return [];
          const key = JSON.stringify([hosts, source === "acme" ? acmeKey : source]);
          const certificate = source === "acme"
            ? acme!.client.stored(hosts)
            : loadFor(hosts, source);
          return [{ key, hosts, source, certificate }];
        });
      const commit = () => {
        if (acme !== this.#acme) this.#acme?.client[Symbol.dispose]();
        this.#acme = acme;
        this.#replace(slots);
      };
      return { commit, [Symbol.dispose]: discard };
    } catch (error) {
      discard();
      throw error;
    }
  }

  #replace(slots: readonly Slot[]): void {
    const before = this.#slots;
    this.#slots = slots.map((slot) => {
      const same = before.find(({ key }) => key === slot.key);
      if (same !== undefined) return same;
      // After a change of its names or its authority, a site stays reachable until the order is done.
      slot.certificate ??= before.find(({ hosts }) => hosts.some((it) => slot.hosts.includes(it)))
        ?.certificate;
      return slot;
    });
    for (const slot of before) if (!this.#slots.includes(slot)) slot.stop?.();
    if (slots.length !== before.length || this.#slots.some((slot, at) => slot !== before[at])) {
      this.#onChange();
    }
  }

  /** Starts to watch and to order the certificates that are new. The challenges' port must be open. */
  keep(): void {
    for (const slot of this.#slots) {
      const { hosts, source } = slot;
      if (slot.stop !== undefined) continue;
      if (source === "acme") {
        const onError = (error: unknown) => {
          const reason = [error, Object(error).cause].filter(Boolean).map(messageOf).join(": ");
          this.#log(logEntry("warn", "certificate was not obtained", { site: hosts[0], reason }));
        };
        const { client } = this.#acme!;
        // An order of the configuration before may have ended since `prepare()`.
        const stored = client.stored(hosts);
        if (stored && stored.cert !== slot.certificate?.cert) this.#use(slot, stored);
        const keeping = client.keep(hosts, (it) => this.#use(slot, it), { onError });
        slot.stop = () => keeping[Symbol.dispose]();
      } else {
        const warn = (message: string, details: Record<string, unknown>) =>
          this.#log(logEntry("warn", message, details));
        const watch = slot.watch = new CertificateWatch(source, warn, () => this.#reread(slot));
        slot.stop = () => watch.stop();
      }
    }
  }

  /** Takes up the files that have changed. It also runs by itself every minute. */
  rereadFiles(): void {
    for (const slot of this.#slots) this.#reread(slot);
  }

  #reread(slot: Slot): void {
    if (slot.source === "acme" || !slot.watch?.hasChanged()) return;
    try {
      this.#use(slot, loadFor(slot.hosts, slot.source));
    } catch (error) {
      const reason = messageOf(error);
      this.#log(logEntry("warn", "the changed certificate is not used", { reason }));
    }
  }

  #use(slot: Slot, certificate: TlsCertificate): void {
    slot.certificate = certificate;
    this.#onChange();
    this.#log(logEntry("info", "new certificate is in use", { site: slot.hosts[0] }));
  }

  close(): void {
    for (const slot of this.#slots) slot.stop?.();
    this.#acme?.client[Symbol.dispose]();
    this.#acme = undefined;
  }
}

/** Makes a certificate that no client accepts, so that a port can open before its real ones arrive. */
function makePlaceholder(): TlsCertificate {
  return certify({ name: nameOf([OID.commonName, "no certificate yet"]), key: newKey() });
}
