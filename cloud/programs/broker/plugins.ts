/** RabbitMQ's plug-ins, as far as the broker stands in for them. */

/** These are always on. */
export const BUILT_IN_PLUGINS: readonly string[] = [
  "rabbitmq_consistent_hash_exchange",
  "rabbitmq_delayed_message_exchange",
  "rabbitmq_management",
  "rabbitmq_management_agent",
  "rabbitmq_web_dispatch",
];
/** These only add pages and metrics, or find other nodes. */
const WITHOUT_EFFECT =
  /^rabbitmq_(?:(?:\w+_)?management(?:_agent|_visualiser)?|prometheus|top|peer_discovery_\w+)$/;

/** Tells whether a plug-in is built in, or one that no client would miss. */
export function isKnownPlugin(name: string): boolean {
  return BUILT_IN_PLUGINS.includes(name) || WITHOUT_EFFECT.test(name);
}

/** Tells whether a command only enables such plug-ins, so that it can be left out. */
export function enablesKnownPlugins([program = "", ...args]: readonly string[]): boolean {
  const [command, ...plugins] = args.filter((arg) => !arg.startsWith("-"));
  return /(?:^|\/)rabbitmq-plugins$/.test(program) && command === "enable" &&
    plugins.every(isKnownPlugin);
}
