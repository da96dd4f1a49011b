/** Let's Encrypt's test authority and its name server, both on 127.0.0.1. */
import { retry } from "@std/async";
import { freePort } from "./free_port.ts";
import { makeCertificates } from "./certificates.ts";

const QUIET = { stdin: "null", stdout: "null", stderr: "null" } as const;
export const PATIENTLY = { minTimeout: 50, maxTimeout: 50, maxAttempts: 2_000 };

export async function hasPebble(): Promise<boolean> {
  try {
    await new Deno.Command("pebble", { args: ["-help"], ...QUIET }).output();
    return true;
  } catch {
    return false;
  }
}

export class Pebble implements AsyncDisposable {
  readonly directoryUrl: string;
  /** The port on which it checks names. Every name leads to 127.0.0.1. */
  readonly httpPort: number;
  /** The authority of its own certificate. */
  readonly ca: string;
  readonly #folder: string;
  readonly #ports = Array.from({ length: 6 }, freePort);
  readonly #children: Deno.ChildProcess[] = [];

  constructor(folder: string) {
    const { ca, cert, key } = makeCertificates();
    Deno.writeTextFileSync(`${folder}/pebble.pem`, cert + key);
    this.#folder = folder;
    this.ca = ca;
    this.directoryUrl = `https://127.0.0.1:${this.#ports[0]}/dir`;
    this.httpPort = this.#ports[4]!;
  }

  /** Starts it without accounts, and returns its new root certificate. */
  async start(validitySeconds = 86_400): Promise<string> {
    const [listenAddress, managementListenAddress, dns, dnsManagement] = this.#ports
      .map((port) => `127.0.0.1:${port}`);
    const [pem, config] = [`${this.#folder}/pebble.pem`, `${this.#folder}/pebble.json`];
    const pebble = {
      listenAddress,
      managementListenAddress,
      certificate: pem,
      privateKey: pem,
      httpPort: this.httpPort,
      tlsPort: this.#ports[5],
      certificateValidityPeriod: validitySeconds,
    };
    Deno.writeTextFileSync(config, JSON.stringify({ pebble }));
    const unused = ["-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="];
    this.#children.push(
      new Deno.Command("pebble-challtestsrv", {
        args: [`-dns01=${dns}`, `-management=${dnsManagement}`, ...unused],
        ...QUIET,
      }).spawn(),
    );
    const dnsAt = { hostname: "127.0.0.1", port: this.#ports[2]! };
    (await retry(() => Deno.connect(dnsAt), PATIENTLY)).close();
    this.#children.push(
      new Deno.Command("pebble", {
        args: ["-config", config, "-dnsserver", dns!],
        env: { PEBBLE_VA_NOSLEEP: "1" },
        ...QUIET,
      }).spawn(),
    );
    using client = Deno.createHttpClient({ caCerts: [this.ca] });
    const get = (url: string) =>
      retry(async () => await (await fetch(url, { client })).text(), PATIENTLY);
    await get(this.directoryUrl);
    return await get(`https://${managementListenAddress}/roots/0`);
  }

  async stop(): Promise<void> {
    for (const child of this.#children.splice(0)) {
      child.kill("SIGKILL");
      await child.status;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
