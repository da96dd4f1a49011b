/**
 * `git http-backend`: the host as a CGI program (RFC 3875), for the smart protocol.
 *
 * @module
 */
import { decodeText, encodeText } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { createGitHost } from "../transport/host.ts";
import { findServedRepository } from "../transport/transport.ts";
import { openServed } from "../verbs/connect.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";

/** `git http-backend` */
export async function run(cli: Cli): Promise<number> {
  if (cli.env.get("GIT_NAMESPACE")) {
    die("GIT_NAMESPACE is not supported by http-backend in this Git");
  }
  const variable = (name: string) => decodeText(cli.env.get(name) ?? "");
  const method = variable("REQUEST_METHOD") || die("The web server must set REQUEST_METHOD");
  const path = variable("PATH_INFO");
  const root = variable("GIT_PROJECT_ROOT") || variable("PATH_TRANSLATED").slice(0, -path.length) ||
    die("The web server must set GIT_PROJECT_ROOT or PATH_TRANSLATED");
  const host = createGitHost({
    root,
    authorize({ repository: name, write }) {
      const gitDir = findServedRepository(encodeText(`${root}/${name}`));
      if (
        gitDir === undefined ||
        (cli.env.get("GIT_HTTP_EXPORT_ALL") === undefined &&
          !exists(`${gitDir}/git-daemon-export-ok`))
      ) return false;
      using repository = openServed(cli, gitDir);
      return !write || repository.config.bool("http.receivepack", variable("REMOTE_USER") !== "");
    },
    hooks: true,
  });
  const response = await host(
    new Request(
      `http://localhost${path.split("/").map(encodeURIComponent).join("/")}?${
        variable("QUERY_STRING")
      }`,
      {
        method,
        headers: {
          "content-type": variable("CONTENT_TYPE"),
          "content-encoding": variable("HTTP_CONTENT_ENCODING"),
          "git-protocol": variable("GIT_PROTOCOL") || variable("HTTP_GIT_PROTOCOL"),
          "x-forwarded-host": variable("HTTP_HOST"),
          "x-forwarded-proto": variable("REQUEST_SCHEME"),
        },
        body: /^(GET|HEAD)$/.test(method)
          ? null
          : ReadableStream.from(requestBody(Number(variable("CONTENT_LENGTH") || Infinity))),
      },
    ),
  );
  cli.out(
    `Status: ${response.status}\r\n${
      Array.from(response.headers, ([name, value]) => `${name}: ${value}\r\n`).join("")
    }\r\n`,
  );
  for await (const piece of response.body ?? []) cli.out(piece);
  return 0;
}

function* requestBody(left: number): Generator<Uint8Array> {
  while (left > 0) {
    const piece = new Uint8Array(Math.min(left, 1 << 16));
    const size = currentProcess().read(piece);
    if (size === null) return;
    left -= size;
    yield piece.subarray(0, size);
  }
}
