/**
 * The programs with which health checks ask an image's own server whether it is up. A check runs only while
 * its server does, so each of these succeeds, and prints the words that checks search for.
 */
import { posix } from "node:path";
import { EXIT_CODE, Failure, Unsupported } from "./errors.ts";
import { programOf } from "./names.ts";
import type { Program } from "./_process.ts";

/** URLs, so that other checks load no client of Kafka. */
const KAFKA_TOOLS = new URL("./broker/kafka_tools.ts", import.meta.url);
const RPK = new URL("./broker/rpk.ts", import.meta.url);

interface Probe {
  /** Matches the program's name, without its folder and `.sh`. */
  readonly program: RegExp;
  /** Matches its arguments, joined by spaces. */
  readonly args: RegExp;
  readonly output?: string;
  /** Whether checks search its list of topics, so that it is printed. */
  readonly listsTopics?: boolean;
}

const PROBES: readonly Probe[] = [
  {
    program: /^rabbitmq(?:-diagnostics|ctl)$/,
    args: /\b(?:ping|(?:cluster_)?status|is_running|await_startup|node_health_check|check_\w+)\b/,
    output: "Ping succeeded",
  },
  { program: /^kafka-topics$/, args: /--list\b/, listsTopics: true },
  { program: /^kafka-consumer-groups$/, args: /--list\b/ },
  { program: /^kafka-broker-api-versions$/, args: /--bootstrap-server\b/ },
  { program: /^kafka-(?:cluster|metadata-quorum)$/, args: /\b(?:cluster-id|describe)\b/ },
  { program: /^(?:cub|ub)$/, args: /^kafka-ready\b/ },
  { program: /^k(?:afka)?cat$/, args: /(?:^| )-L\b/ },
  { program: /^rpk$/, args: /\bcluster health\b/, output: "Healthy: true" },
  { program: /^rpk$/, args: /\bcluster (?:info|status|metadata)\b/ },
  { program: /^rpk$/, args: /\btopic (?:list|ls)\b/, listsTopics: true },
  {
    program: /^etcdctl$/,
    args: /\b(?:endpoint (?:health|status)|member list)\b/,
    output: "is healthy",
  },
  { program: /^promtool$/, args: /\bcheck (?:healthy|ready)\b/, output: "SUCCESS" },
  { program: /^loki$/, args: /(?:^| )--?(?:health|version)\b/ },
  { program: /^mailpit$/, args: /^readyz\b/ },
  { program: /^healthcheck$/, args: /^$/ },
];

/** The check may name a listener with TLS or a login that we lack. It then passes with an empty list. */
const listTopics: Program = async (process) => {
  const { rpk } = await import(RPK.href);
  const { kafkaTopics } = await import(KAFKA_TOOLS.href);
  try {
    await (process.name === "rpk" ? rpk : kafkaTopics)(process);
  } catch (error) {
    if (!(error instanceof Failure || error instanceof Unsupported)) throw error;
  }
};

/** Returns what a health check runs for a name. As in a shell, a missing program fails only its own command. */
export function substituteProbe(name: string, args: readonly string[]): Program | undefined {
  const plainName = posix.basename(name, ".sh");
  const probe = PROBES.find((probe) =>
    probe.program.test(plainName) && probe.args.test(args.join(" "))
  );
  if (probe?.listsTopics) return listTopics;
  if (probe === undefined && programOf(name) !== undefined) return undefined;

  return async ({ stdout }) => {
    if (probe === undefined) {
      throw new Failure("groundwork has no such program", EXIT_CODE.notFound);
    }
    if (probe.output !== undefined) await stdout.write(`${probe.output}\n`);
  };
}
