/** The things that Kafka's and Redpanda's programs have in common. */
import { authorityOf } from "../../../_internal/net/address.ts";
import { TopicAdmin } from "../../../servers/broker/client/internal.ts";
import type { Process } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";
import { waitFor } from "./wait_for.ts";

const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] as const;
/** An item of a list of brokers. Kafka's own programs allow a listener's name before it. */
const SERVER = /^(?:\w+:\/\/)?\[?(?<host>[\w.:-]*?)\]?(?::(?<port>\d+))?$/;

export interface Login {
  readonly user: string;
  readonly password: string;
  readonly mechanism: string;
}

/**
 * Returns a client of the first broker of a list that runs.
 *
 * @param waitMs How long a set-up container waits for one.
 */
export async function connectTo(
  process: Process,
  servers: string,
  login: Login | undefined,
  waitMs: number,
): Promise<TopicAdmin> {
  const mechanism = MECHANISMS.find((name) => name === login?.mechanism.toUpperCase());
  if (login && !mechanism) throw new Unsupported(`the SASL mechanism ${login.mechanism}`);

  const resolve = () =>
    servers.split(",").map((server) => {
      const { host, port } = SERVER.exec(server.trim())?.groups ?? {};
      if (host === undefined) throw new Failure(`"${server}" is not the address of a broker`);
      return process.guest.resolve(host || "localhost", port ? Number(port) : undefined);
    }).find(Boolean);
  const endpoint = await waitFor(process, resolve, waitMs);
  if (endpoint === undefined) throw new Failure(`no broker runs at ${servers}`);

  const user = login ? `${[login.user, login.password].map(encodeURIComponent).join(":")}@` : "";
  return new TopicAdmin(
    `kafka://${user}${authorityOf(endpoint.hostname, endpoint.port)}`,
    mechanism,
  );
}

export function readCount(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const most = option === "partitions" ? 2 ** 31 - 1 : 2 ** 15 - 1;
  if (/^-?\d+$/.test(text) && Math.abs(Number(text)) <= most) return Number(text);
  throw new Failure(`--${option} needs a whole number up to ${most}, not "${text}"`);
}

export function readConfigs(pairs: readonly string[]): { name: string; value: string }[] {
  return pairs.map((pair) => {
    const [name, value] = pair.split(/\s*=\s*(.*)/s);
    if (value === undefined) throw new Failure(`the config "${pair}" needs the form name=value`);
    return { name: name!.trim(), value: value.trim() };
  });
}
