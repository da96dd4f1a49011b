/** Finds the files whose comments say that they follow another program's rules. */

/** The programs that groundwork stands in for, or gives the same results as. */
const ORIGINAL = `(?<original>${
  [
    ...["PostgreSQL", "SQLite", "Redis", "Valkey", "LevelDB", "etcd", "TinyKV", "TiKV"],
    ...["Kafka", "RabbitMQ", "Prometheus", "Alertmanager", "Loki", "Promtail", "Logstash"],
    ...["Lucene", "Elasticsearch", "OpenSearch", "Snowball", "MinIO", "Mailpit"],
    ...["Git", "Go", "Lua", "RE2", "Docker", "Moby", "Compose", "Kubernetes", "runc", "nginx"],
  ].join("|")
})`;
const BORROWED = String.raw`\b(?:rules|formulas?|steps|constants|algorithm|heuristics?|hash)\b`;

/** The ways in which a comment says so. */
const CLAIMS: readonly string[] = [
  // "by etcd's rules"
  String.raw`\b${ORIGINAL}'s? (?:own )?${BORROWED}`,
  // "the formula of Prometheus"
  String.raw`${BORROWED} of ${ORIGINAL}\b`,
  // "The rules that trim an excerpt are PostgreSQL's", "The hash of a key. It equals PostgreSQL's"
  String
    .raw`${BORROWED}[^.]*(?:\. It)? (?:are|is|equals?|follows?) (?:(?:those|that) of )?${ORIGINAL}'`,
  // "ported from Lua", "Redis' source"
  String.raw`\b(?:ported|translated|adapted) from ${ORIGINAL}\b`,
  String.raw`\b${ORIGINAL}'s? source\b`,
];

const COMMENT = /\/\*\*[^]*?\*\/|(?:^[ \t]*\/\/.*\n)+/gm;
const COMMENT_MARKS = /\s*(?:^[ \t]*(?:\/\*\*|\/\/|\*(?!\/))|\*\/)\s*/gm;

/** Returns the programs whose rules a source file says that it follows. */
export function originalsOf(source: string): string[] {
  const comments = (source.match(COMMENT) ?? []).map((text) => text.replace(COMMENT_MARKS, " "));
  const text = comments.join(".");
  const claims = CLAIMS.flatMap((claim) => [...text.matchAll(new RegExp(claim, "g"))]);
  return [...new Set(claims.map(({ groups }) => groups!["original"]!))];
}

/** Tells whether a paragraph of NOTICE names both an original, and a file or a folder above it. */
export function isCredited(notice: string, path: string, original: string): boolean {
  const covers = (word: string) => word === path || (word.endsWith("/") && path.startsWith(word));
  return notice.split("\n\n").some((paragraph) =>
    new RegExp(String.raw`\b${original}\b`).test(paragraph.replace(/Files: .*/g, "")) &&
    paragraph.split(/\s+/).some(covers)
  );
}
