/**
 * Replays `testdata/*.cases`. A file has the name of the program in `PATH` that it is recorded from.
 *
 *     smtp COMMAND ; COMMAND      The last reply's code, on a new connection
 *     mail SOURCE                 Sends a message, whose ID is `$ID` in paths from then on
 *     METHOD PATH [{A,B}] [BODY]  The status and the body; of JSON, only the members with those names
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { recordedCases, type Session } from "../../_internal/testing/recorded_cases.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { until } from "../../_internal/testing/until.ts";
import { sendMail, SmtpClient } from "./_test_client.ts";
import { MailServer } from "./server.ts";

type Program = "mailpit" | "maildev";
type Server = Pick<MailServer, "url" | "inboxUrl" | typeof Symbol.asyncDispose>;

const REQUEST = /^(?<method>[A-Z]+) (?<path>\S+)(?: \{(?<members>[\w,-]+)\})?(?: (?<body>.*))?$/s;
/** An ID changes from run to run, and errors are in our own words. */
const MASKED = /(?<=^\{"(?:ID|Error)":").+(?="\})/;
const HOST = "127.0.0.1";

async function converse(url: string, commands: readonly string[]): Promise<string> {
  await using client = await SmtpClient.dial(url);
  let reply = await client.read();
  for (const command of commands) reply = await client.say(command);
  return reply.slice(0, 3);
}

async function request(inboxUrl: string, line: string): Promise<string> {
  const { method, path, members, body = null } = REQUEST.exec(line)!.groups!;
  const response = await fetch(inboxUrl + path, { method: method!, body });
  const text = await response.text();

  const shown = members && response.ok
    ? JSON.stringify(JSON.parse(text), members.split(","))
    : text;
  return `${response.status} ${shown.replace(MASKED, "…")}`.trim();
}

function sessionOf(server: Server, program: Program): Session {
  let id = "";
  return {
    async run(input) {
      const argument = input.slice(input.indexOf(" ") + 1);
      if (input.startsWith("smtp ")) return await converse(server.url, argument.split(" ; "));
      if (!input.startsWith("mail ")) {
        return await request(server.inboxUrl, input.replace("$ID", id));
      }

      id = await sendMail(server.url, argument);
      // MailDev acknowledges a message before it has read it.
      if (program === "maildev") {
        await until(async () => (await request(server.inboxUrl, "GET /email {id}")).includes(id));
      }
      return "";
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

async function startProgram(program: Program): Promise<Server> {
  const [smtp, http] = [freePort(), freePort()];
  const flags = program === "mailpit"
    ? `-s ${HOST}:${smtp} -l ${HOST}:${http} --disable-version-check --smtp-disable-rdns`
    : `-s ${smtp} -w ${http} --ip ${HOST} --web-ip ${HOST}`;
  const child = spawn(program, flags.split(" "), { stdio: "ignore" });

  const [url, inboxUrl] = [`smtp://${HOST}:${smtp}`, `http://${HOST}:${http}`];
  const probe = () => Promise.all([request(inboxUrl, "GET /"), converse(url, ["QUIT"])]);
  await until(() => probe().then(() => true, () => false));
  return {
    url,
    inboxUrl,
    async [Symbol.asyncDispose]() {
      child.kill();
      await once(child, "exit");
    },
  };
}

recordedCases("MailServer answers as the original does", {
  folder: new URL("./testdata/", import.meta.url),
  async startOurs({ file }) {
    const api = file as Program;
    return sessionOf(await MailServer.start({ port: 0, api }), api);
  },
  startIncumbent: async ({ file }) =>
    sessionOf(await startProgram(file as Program), file as Program),
});
