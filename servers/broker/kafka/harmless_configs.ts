/** The broker configs of Kafka's manual that the broker lacks, and which of them no client would miss. */

/** The first words of Kafka's configs. It passes over any other name, and so does the broker. */
const OF_KAFKA =
  /^(?:alter|authorizer|auto|background|broker|client|compression|connections?|controlled|controller|create|delegation|delete|early|fetch|group|initial|inter|kafka|leader|listener|log|max|message|metadata|metrics?|min|num|offsets?|password|principal|producer|queued|quota|remote|replica|replication|request|reserved|sasl|security|server|share|socket|ssl|telemetry|transaction|transactional|unclean|unstable|zookeeper)\./;

/** Those that clients would notice, with the values that say what the broker does anyway. */
const FIXED: readonly { readonly names: RegExp; readonly value?: RegExp }[] = [
  { names: /^authorizer\.class\.name$|\.policy\.class\.name$|\.callback(?:\.handler)?\.class$/ },
  { names: /^principal\.builder\.class$/, value: /\.DefaultKafkaPrincipalBuilder$/ },
  { names: /(?:^|\.)max\.connection|^quota\.(?:producer|consumer)\.default$/ },
  { names: /\.connections\.max\.reauth\.ms$/, value: /^0$/ },
  { names: /^group\.consumer\.max\.size$/, value: /^2147483647$/ },
  { names: /^producer\.id\.expiration\.ms$/, value: /^(?:86400000|\d{9,})$/ },
  { names: /^transactional\.id\.expiration\.ms$/, value: /^(?:604800000|\d{10,})$/ },
];

const HARMLESS: readonly RegExp[] = [
  // Threads, buffers and queues
  /^(?:num\.|background\.|queued\.|socket\.|request\.timeout\.ms$|server\.max\.startup\.|connection\.failed\.)/,
  /\.purgatory\.purge\.interval\.requests$|^max\.(?:incremental\.fetch|request\.partition)\./,
  // Storage, and how often it is looked after
  /^log\.(?:cleaner|dir|flush|index|initial|local|preallocate|roll\.jitter|segment\.delete|message\.format)\b/,
  /^(?:compression\.\w+\.level$|remote\.)|\.(?:check|cleanup)\.interval\.(?:ms|seconds)$/,
  // The topics of offsets, transactions and share groups
  /^(?:offsets\.(?:topic|load|commit)|transaction\.(?:state|partition)|share)\./,
  /^group\.(?:coordinator|share|streams|consumer\.(?:assignors|migration|m(?:in|ax)\.(?:heartbeat|session)))\b/,
  // Replicas, and the nodes of a cluster
  /^(?:auto\.leader|broker|controlled|controller|early|initial|inter|leader|metadata|replica|replication|reserved|unclean|unstable|zookeeper)\./,
  /^(?:min\.insync\.replicas|security\.inter\.broker\.protocol)$/,
  // Metrics, and the windows of quotas
  /^(?:metrics?|kafka|telemetry|auto\.include\.jmx)\.|quota\.window\./,
  // Parts of listeners and logins, which are checked with those
  /^(?:listener\.name|sasl|ssl|password\.encoder|security\.providers)\b/,
];

/** Returns how to name a config that the broker does not read, unless it is harmless. */
export function refusedPartOf(name: string, value: string): string | undefined {
  const fixed = FIXED.find(({ names }) => names.test(name));
  // Only a value that is compared is shown, since others may be passwords.
  if (fixed?.value !== undefined) return fixed.value.test(value) ? undefined : `${name}=${value}`;

  const isHarmless = !OF_KAFKA.test(name) || HARMLESS.some((pattern) => pattern.test(name));
  return fixed === undefined && isHarmless ? undefined : name;
}
