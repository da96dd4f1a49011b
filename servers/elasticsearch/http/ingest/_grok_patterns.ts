/** The built-in patterns of the processor `grok`, in the syntax of RE2. */
const raw = String.raw;

/** A number from 0 to 255. Logs may pad it with zeros. */
const BYTE = raw`(?:[01]\d\d|2(?:[0-4]\d|5[0-5])|\d\d?)`;
const HEX = "[0-9a-fA-F]";
/** A label of a host name (RFC 1123, section 2.1). */
const LABEL = "[0-9a-zA-Z][-0-9a-zA-Z]*";
/** RFC 3986's `pchar`, with `%` for its escapes. */
const PATH_CHARACTERS = raw`\w.~%!$&'()*+,;=:@\-`;

/** RFC 4291, section 2.2: eight groups, of which `::` stands for some, and IPv4 for the last two. */
function ipv6(): string {
  const group = `${HEX}{1,4}`;
  const forms = [`(?:${group}:){6}(?:%{IPV4}|${group}:${group})`];
  for (let before = 0; before < 8; before++) {
    const room = 7 - before;
    const tails: string[] = [];
    if (room >= 2) tails.push(`(?:${group}:){0,${room - 2}}%{IPV4}`);
    if (room >= 1) tails.push(`${group}(?::${group}){0,${room - 1}}`);
    const head = before === 0 ? ":" : `(?:${group}:){${before}}`;
    forms.push(`${head}:(?:${[...tails, ""].join("|")})`);
  }
  return forms.join("|");
}

/** Matches one of some words in any case, the longest if several fit. */
function anyOf(words: readonly string[]): string {
  return `(?i:${words.toSorted((a, b) => b.length - a.length).join("|")})`;
}

const MONTHS = [
  "january",
  "february",
  "march",
  "april",
  "may",
  "june",
  "july",
  "august",
  "september",
  "october",
  "november",
  "december",
];
/** The severities of RFC 5424, their keywords in syslog.conf, and the levels of Java's loggers. */
const LEVELS = [
  ...["emergency", "alert", "critical", "error", "warning", "notice", "informational", "debug"],
  ...["emerg", "crit", "err", "warn", "info", "information"],
  ...["fatal", "severe", "trace"],
];

/** The built-in patterns. Their names, and those of their fields, are the ones that pipelines use. */
export const PATTERNS: Readonly<Record<string, string>> = {
  // Text
  DATA: ".*?",
  GREEDYDATA: ".*",
  SPACE: raw`\s*`,
  NOTSPACE: raw`\S+`,
  WORD: raw`\b\w+\b`,
  QUOTEDSTRING: ['"', "'", "`"].map((mark) => raw`${mark}(?:[^${mark}\\]|\\.)*${mark}`).join("|"),
  QS: "%{QUOTEDSTRING}",
  LOGLEVEL: anyOf(LEVELS),

  // Numbers
  INT: raw`[-+]?\d+`,
  NONNEGINT: raw`\b\d+\b`,
  POSINT: raw`\b[1-9]\d*\b`,
  NUMBER: raw`[-+]?(?:\d*\.)?\d+`,
  BASE10NUM: "%{NUMBER}",
  // RFC 9562, section 4
  UUID: [8, 4, 4, 4, 12].map((digits) => `${HEX}{${digits}}`).join("-"),

  // POSIX's portable user names, and RFC 5322's `dot-atom` without its rarer signs
  USER: raw`[\w.-]+`,
  USERNAME: "%{USER}",
  EMAILADDRESS: raw`[\w%+=-]+(?:[.:][\w%+=-]*)*@%{HOSTNAME}`,

  // Hosts. An IPv6 address may have a zone (RFC 4007, section 11).
  IPV4: raw`\b${BYTE}(?:\.${BYTE}){3}\b`,
  IPV6: raw`(?:${ipv6()})(?:%\w+)?`,
  IP: "%{IPV4}|%{IPV6}",
  HOSTNAME: raw`\b${LABEL}(?:\.${LABEL})*\.?`,
  IPORHOST: "%{IP}|%{HOSTNAME}",
  HOSTPORT: "%{IPORHOST}:%{POSINT}",

  // RFC 3986, sections 3.3 to 3.5, and the signs that clients send without escaping them
  URIPATH: `/[${PATH_CHARACTERS}/#{}]*`,
  URIPARAM: raw`\?[${PATH_CHARACTERS}/?#{}|<>\[\]]*`,
  URIPATHPARAM: "%{URIPATH}%{URIPARAM}?",

  // The parts of dates and times (RFC 3339, section 5.6), where logs may drop a leading zero
  YEAR: raw`\d{4}|\d{2}`,
  MONTH: raw`\b${anyOf([...MONTHS, ...MONTHS.map((name) => name.slice(0, 3)), "sept"])}\b`,
  MONTHNUM: "0[1-9]|1[0-2]|[1-9]",
  MONTHDAY: raw`0[1-9]|[12]\d|3[01]|[1-9]`,
  HOUR: raw`[01]\d|2[0-3]|\d`,
  MINUTE: raw`[0-5]\d`,
  SECOND: raw`(?:%{MINUTE}|60|\d)(?:[.,:]\d+)?`,
  TIME: "%{HOUR}:%{MINUTE}:%{SECOND}",
  ISO8601_TIMEZONE: "[-+]%{HOUR}:?%{MINUTE}|Z",
  TIMESTAMP_ISO8601: "%{YEAR}-%{MONTHNUM}-%{MONTHDAY}[ T]" +
    "(?:%{TIME}|%{HOUR}:?%{MINUTE}%{SECOND}?)%{ISO8601_TIMEZONE}?",
  // RFC 3164, section 4.1.2
  SYSLOGTIMESTAMP: "%{MONTH} +%{MONTHDAY} %{TIME}",

  // Apache's mod_log_config: `%t`, then `%h %l %u %t "%r" %>s %b`, then that with two headers
  HTTPDATE: raw`%{MONTHDAY}/%{MONTH}/%{YEAR}:%{TIME} [-+]?\d+`,
  COMMONAPACHELOG: [
    "%{IPORHOST:clientip}",
    "%{NOTSPACE:ident}",
    "%{NOTSPACE:auth}",
    raw`\[%{HTTPDATE:timestamp}\]`,
    '"(?:%{WORD:verb} %{NOTSPACE:request}(?: HTTP/%{NUMBER:httpversion})?|%{DATA:rawrequest})"',
    "%{INT:response}",
    "(?:-|%{INT:bytes})",
  ].join(" "),
  COMBINEDAPACHELOG: "%{COMMONAPACHELOG} %{QS:referrer} %{QS:agent}",
};
