/**
 * The broker configs of Kafka's manual that the broker lacks and a client would miss. Its other
 * configs tune threads, storage, replicas and metrics. Kafka passes over a name that is not a
 * broker config, such as a client's `max.request.size`, and so does the broker.
 */

/** The configs, with the values that say what the broker does anyway. */
const FIXED: readonly { readonly names: RegExp; readonly value?: RegExp }[] = [
  { names: /^authorizer\.class\.name$|\.policy\.class\.name$|\.callback(?:\.handler)?\.class$/ },
  { names: /^delegation\.token\.|^listener\.security\.protocol\.map$/ },
  { names: /^log\.message\.timestamp\.(?:difference|before|after)\.max\.ms$/ },
  { names: /^log\.message\.downconversion\.enable$/, value: /^true$/i },
  { names: /^transaction\.two\.phase\.commit\.enable$/, value: /^false$/i },
  { names: /^principal\.builder\.class$/, value: /\.DefaultKafkaPrincipalBuilder$/ },
  { names: /(?:^|\.)max\.connection|^quota\.(?:producer|consumer)\.default$/ },
  { names: /\.connections\.max\.reauth\.ms$/, value: /^0$/ },
  { names: /^group\.consumer\.max\.size$/, value: /^2147483647$/ },
  { names: /^producer\.id\.expiration\.ms$/, value: /^(?:86400000|\d{9,})$/ },
  { names: /^transactional\.id\.expiration\.ms$/, value: /^(?:604800000|\d{10,})$/ },
];

/** Returns how to name a config that the broker does not read, unless it is harmless. */
export function refusedPartOf(name: string, value: string): string | undefined {
  const fixed = FIXED.find(({ names }) => names.test(name));
  if (fixed === undefined) return undefined;

  // Only a value that is compared is shown, since others may be passwords.
  if (fixed.value === undefined) return name;
  return fixed.value.test(value) ? undefined : `${name}=${value}`;
}
