/** `\copy`, and `COPY` with a file. The server has no files, so psql does both. */
import { Collector, Input } from "../_io.ts";
import { Failure } from "../errors.ts";
import type { Receiver } from "./connection.ts";
import type { Statement } from "./lexer.ts";
import type { Session } from "./session.ts";

/** The table or the query, the direction, the place of the data, and the options. */
const COPY =
  /^(?<head>(?:\/\*.*?\*\/\s*)?COPY\b\s*(?:\(.*\)\s*(?=TO\b)|(?!\s*\()(?:"[^"]*"|[^'";])*?)\b(?<direction>FROM|TO)\b\s*)(?<program>PROGRAM\s*)?(?<place>'(?:[^']|'')+'|[^\s;(]+)(?<tail>.*)$/is;

async function* chunksOf(input: Input): AsyncGenerator<Uint8Array> {
  for (let chunk; (chunk = await input.read());) yield chunk;
}

async function sourceOf(session: Session, path: string, isProgram: boolean): Promise<Receiver> {
  const { name, input } = isProgram
    ? { name: path, input: Input.of(await session.capture(path)) }
    : session.host.open(path, session, false);
  return {
    copyIn() {
      session.dataStart = { name, line: 1 };
      return chunksOf(input);
    },
  };
}

/** Sends `COPY …` with the data here, wherever the statement says that they are. */
export async function copy(session: Session, statement: Statement): Promise<boolean> {
  const parts = COPY.exec(statement.sql)?.groups;
  if (parts === undefined) throw new Failure("\\copy: parse error at end of line");
  const { head = "", direction = "", program, place = "", tail } = parts;
  const isFrom = direction.toUpperCase() === "FROM";
  const send = (receiver?: Receiver) =>
    session.send(
      { ...statement, sql: `${head.trimEnd()} ${isFrom ? "STDIN" : "STDOUT"}${tail}` },
      receiver,
    );

  if (/^pstdin$/i.test(place)) return await send({ copyIn: () => session.stdin.data() });
  if (/^p?std(?:in|out)$/i.test(place)) return await send();
  const path = place.replace(/^'|'$/g, "").replaceAll("''", "'");
  if (isFrom) return await send(await sourceOf(session, path, program !== undefined));

  if (program === undefined) {
    const file = session.process.files.open(path);
    return await send({ copyOut: (bytes) => file.write(bytes) });
  }
  const data = new Collector();
  const hasSucceeded = await send({ copyOut: (bytes) => data.add(bytes) });
  await session.runShell(path, { stdin: Input.of(data.bytes()) });
  return hasSucceeded;
}

/** Sends a statement. In the server's own container, the files that a `COPY` names are psql's too. */
export function sendSql(
  session: Session,
  statement: Statement,
  receiver?: Receiver,
): Promise<boolean> {
  const isBesideServer = session.connection.target.endpoint?.secret !== undefined;
  const namesFile = isBesideServer && COPY.exec(statement.sql)?.groups?.place?.startsWith("'");
  return namesFile ? copy(session, statement) : session.send(statement, receiver);
}
