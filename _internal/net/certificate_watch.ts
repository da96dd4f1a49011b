import { requireBuiltIn } from "../built_in.ts";
import { messageOf } from "../message_of.ts";
import { systemClock, type Timer } from "../time.ts";
import { loadCertificates, type TlsFiles } from "./server_tls.ts";

/** Takes a warning for the server's log. */
export type Warn = (message: string, details: Record<string, unknown>) => void;

const CHECK_INTERVAL_MS = 60_000;
const EXPIRES_SOON_MS = 7 * 86_400_000;

/** Notices when the files of a certificate change, and warns of its expiry. */
export class CertificateWatch {
  readonly #files: TlsFiles;
  readonly #warn: Warn;
  readonly #timer: Timer;
  #version = "";

  /** Starts with the files as they are, and calls `check` every minute. */
  constructor(files: TlsFiles, warn: Warn, check: () => void) {
    this.#files = files;
    this.#warn = warn;
    this.hasChanged();
    this.#timer = systemClock.every(CHECK_INTERVAL_MS, check).unref();
  }

  /** Tells whether the files hold a new certificate that is usable. */
  hasChanged(): boolean {
    const { certFile, keyFile } = this.#files;
    try {
      // By contents: size and time miss a file that is overwritten within one step of the clock.
      const hash = requireBuiltIn("node:crypto", "watch a certificate").createHash("sha256");
      for (const file of [certFile, keyFile]) hash.update(Deno.readFileSync(file));
      const version = hash.digest("hex");
      if (version === this.#version) return false;
      const expiry = new Date(loadCertificates(this.#files)[0]!.leaf.validTo);
      this.#version = version;
      const leftMs = expiry.getTime() - systemClock.now();
      if (leftMs <= EXPIRES_SOON_MS) {
        const message = `the certificate ${leftMs > 0 ? "expires soon" : "has expired"}`;
        this.#warn(message, { file: String(certFile), at: expiry.toISOString() });
      }
      return true;
    } catch (error) {
      this.#warn("the changed certificate is not used", { reason: messageOf(error) });
      return false;
    }
  }

  stop(): void {
    this.#timer.cancel();
  }
}
