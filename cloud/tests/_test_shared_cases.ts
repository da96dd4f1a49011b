/** The cases and the reasons that several servers have in common. */
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { systemClock } from "../../_internal/time.ts";
import { request } from "./_test_clients.ts";
import {
  type ClientCase,
  type Difference,
  IN_MEMORY,
  type LogCase,
  type Server,
} from "./_test_table.ts";

export const HOUR_MS = 3_600_000;
export const PASSWORD = "open-sesame";

export const CERTIFICATES = makeCertificates();
export const CERTIFICATE_FILES = {
  "tls/cert.pem": CERTIFICATES.cert,
  "tls/key.pem": CERTIFICATES.key,
};

export const HELPERS_LACK_TLS = "The helpers take no certificate; the server classes do.";

export const BEHIND_RELAY = "An installed program is behind a relay, whose ports it sees.";

export const LOG_IN_MEMORY: Difference = {
  under: IN_MEMORY,
  is: false,
  because: "The terminal belongs to the tests, so only warnings about the settings are printed.",
};

const FIXED_CLOCKS: readonly Difference[] = [{
  under: ["run --docker"],
  is: { refused: "--time and --freeze-time cannot set the clocks of --docker's containers." },
  because: "As under Docker, containers have the machine's clock.",
}, {
  under: ["up"],
  is: { refused: 'Unknown option "--time".' },
  because: "The data outlives the command, and would then be from the future.",
}];

/** The line by which a container says that it is ready. */
export function readyLineCase(line: RegExp): LogCase {
  return { name: "has the line that clients wait for", line, is: true, except: [LOG_IN_MEMORY] };
}

/** A case that calls `advanceTime()`. */
export function jumpCase(clientCase: ClientCase): ClientCase {
  const onlyOurs = { because: "An installed program reads the machine's clock." };
  return { ...clientCase, except: FIXED_CLOCKS, onlyOurs };
}

/** The cases of a server that tells its time, in epoch milliseconds. */
export function clockCases(
  readTime: (server: Server) => Promise<number>,
): [ClientCase, ClientCase] {
  const hoursAhead = async (server: Server): Promise<number> =>
    Math.abs(Math.round((await readTime(server) - systemClock.now()) / HOUR_MS));

  return [
    { name: "is the machine's", ask: hoursAhead, is: 0 },
    jumpCase({
      name: "jumps five hours ahead",
      async ask(server) {
        await using _jump = await server.advanceTime(5 * HOUR_MS);
        return await hoursAhead(server);
      },
      is: 5,
    }),
  ];
}

/** How a case keeps some words in a server. */
export interface Words {
  add(server: Server, word: string): Promise<unknown>;
  list(server: Server): Promise<string[]>;
  /** Asks for something that the server's settings decide, such as a wrong login. */
  readonly setting: Pick<ClientCase, "ask" | "is">;
}

/** The case of a fork. */
export function forkCase({ add, list, setting }: Words): ClientCase {
  return {
    name: "has the data and the settings, and goes its own way",
    async ask(original) {
      await add(original, "before");
      const fork = await original.fork();
      await add(original, "original");
      await add(fork, "fork");

      return {
        original: (await list(original)).toSorted(),
        fork: (await list(fork)).toSorted(),
        setting: await setting.ask(fork),
      };
    },
    is: { original: ["before", "original"], fork: ["before", "fork"], setting: setting.is },
  };
}

/** The guards of an HTTP port against web pages. `path` is one that programs may read. */
export function webPageCase(
  path: string,
  { target, headers }: { target?: number; headers?: Record<string, string> } = {},
): ClientCase {
  return {
    name: "keeps out the pages of other sites",
    async ask(server) {
      const statusWith = async (more: Record<string, string>): Promise<number> =>
        (await request(server.port(target), `GET ${path}`, { headers: { ...headers, ...more } }))
          .status;
      const browser = { "user-agent": "Mozilla/5.0", "sec-fetch-mode": "cors" };

      return {
        program: await statusWith({}),
        otherOrigin: await statusWith({ ...browser, origin: "https://other.example" }),
        otherHost: await statusWith({ ...browser, host: "other.example" }),
      };
    },
    is: { program: 200, otherOrigin: 403, otherHost: 421 },
    onlyOurs: { parts: ["otherOrigin", "otherHost"], because: "The guards are our addition." },
  };
}
