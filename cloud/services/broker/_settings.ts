/** The service's settings as options of the broker. */
import { type BorrowedPorts, startBrokerBehind } from "../../../servers/broker/internal.ts";
import { checkOptions } from "../../../_internal/options.ts";
import { type Broker, type BrokerOptions, DefinitionsError } from "../../../servers/broker/mod.ts";
import { JsonFile } from "../../stack/json_file.ts";
import { type BrokerSettings, usersOf } from "./definition.ts";

function topicsOf({ topics = {} }: BrokerSettings): BrokerOptions["topics"] {
  const entries = Object.entries(topics).map(([name, topic]) => {
    const given = typeof topic === "object" ? topic ?? {} : { partitions: topic };
    const rules = { partitions: "any", config: "object" } as const;
    const { partitions, config } = checkOptions(`the topic ${name}`, given, rules);
    return [name, { partitions, configs: config }];
  });
  return Object.fromEntries(entries);
}

/** Reads the settings' file once, and returns the function that starts a broker with them. */
export async function brokerStarter(
  settings: BrokerSettings,
): Promise<(options: BrokerOptions, ports: BorrowedPorts) => Promise<Broker>> {
  const { virtualHosts, autoCreateTopics, partitions, rebalanceDelayMs } = settings;
  const file = settings.definitions === undefined
    ? undefined
    : new JsonFile(String(settings.definitions));
  const users = usersOf(settings);
  const own: BrokerOptions = {
    // Without users, the stack has decided whether its address may be open.
    ...Object.keys(users).length > 0 ? { users } : { allowAnonymous: true },
    localSecret: settings.localSecret,
    version: settings.version,
    kafkaVersion: settings.kafkaVersion,
    vhosts: virtualHosts,
    definitions: file && (await file.parse() ?? []),
    topics: topicsOf(settings),
    autoCreateTopics,
    defaultPartitions: partitions,
    rebalanceDelayMs,
    kafkaConfigs: settings.kafkaConfigs,
    maxReplicationFactor: settings.maxReplicationFactor,
    limits: settings.limits,
  };
  return (options, ports) =>
    startBrokerBehind({ ...own, ...options }, ports).catch(async (error) => {
      if (!(error instanceof DefinitionsError)) throw error;
      throw await file!.errorAt(error.pointer, error.reason);
    });
}
