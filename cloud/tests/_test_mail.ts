import { SmtpClient } from "../../servers/mail/_test_client.ts";
import { basicLogin, HOSTNAME, request, requestOk } from "./_test_clients.ts";
import {
  CERTIFICATE_FILES,
  CERTIFICATES,
  clockCases,
  forkCase,
  LOG_IN_MEMORY,
  PASSWORD,
  readyLineCase,
  webPageCase,
} from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

const INBOX_PORT = 8025;
const LOGIN = basicLogin("reader", PASSWORD);

function connect(server: Server): Promise<SmtpClient> {
  return SmtpClient.connect(`smtp://${HOSTNAME}:${server.port()}`, CERTIFICATES.ca);
}

function loginLine(password: string): string {
  return `AUTH PLAIN ${btoa(`\0app\0${password}`)}`;
}

/** Returns the status codes of the replies to some lines. */
async function codesOf(server: Server, ...lines: string[]): Promise<number[]> {
  await using client = await connect(server);
  const codes: number[] = [];
  for (const line of lines) codes.push(parseInt(await client.say(line)));
  return codes;
}

/** Sends a message, and returns its ID. */
async function send(server: Server, subject: string): Promise<string> {
  await using client = await connect(server);
  await client.expect(loginLine(PASSWORD));
  return await client.send(`Subject: ${subject}\n\nText`);
}

async function read(server: Server, path: string) {
  return (await requestOk(server.port(INBOX_PORT), `GET /api/v1/${path}`, { headers: LOGIN }))
    .json();
}

async function tryThreeRecipients(server: Server): Promise<number[]> {
  const recipients = ["a", "b", "c"].map((name) => `RCPT TO:<${name}@b.test>`);
  const codes = await codesOf(server, loginLine(PASSWORD), "MAIL FROM:<a@a.test>", ...recipients);
  return codes.slice(-recipients.length);
}

export const MAIL: ServerTable = {
  server: "mail",
  setups: {
    mail: {
      commands: {
        image: "axllent/mailpit",
        ports: [1025, INBOX_PORT],
        environment: {
          MP_SMTP_AUTH: `app:${PASSWORD}`,
          MP_UI_AUTH: `reader:${PASSWORD}`,
          MP_SMTP_MAX_RECIPIENTS: "2",
          MP_SMTP_TLS_CERT: "/tls/cert.pem",
          MP_SMTP_TLS_KEY: "/tls/key.pem",
          MP_SMTP_REQUIRE_STARTTLS: "true",
        },
        volumes: ["./tls:/tls"],
      },
      helper: {
        start: "startMail",
        options: {
          users: { app: PASSWORD },
          inboxUsers: { reader: PASSWORD },
          limits: { maxRecipients: 2 },
          certFile: "tls/cert.pem",
          keyFile: "tls/key.pem",
          encryption: "required",
        },
      },
    },
  },
  files: CERTIFICATE_FILES,
  cases: {
    settings: [{
      name: "MP_SMTP_MAX_RECIPIENTS=2 refuses a third recipient",
      ask: tryThreeRecipients,
      is: [250, 250, 452],
    }],

    logins: [{
      name: "SMTP checks the password",
      ask: async (server) => ({
        right: await codesOf(server, loginLine(PASSWORD)),
        wrong: await codesOf(server, loginLine("wrong")),
        none: await codesOf(server, "MAIL FROM:<a@a.test>"),
      }),
      is: { right: [235], wrong: [535], none: [530] },
    }, {
      name: "the inbox checks the password, except for its health",
      async ask(server) {
        const statusOf = async (path: string, headers = {}) =>
          (await request(server.port(INBOX_PORT), `GET ${path}`, { headers })).status;
        return {
          right: await statusOf("/api/v1/messages", LOGIN),
          wrong: await statusOf("/api/v1/messages", basicLogin("reader", "wrong")),
          health: await statusOf("/readyz"),
        };
      },
      is: { right: 200, wrong: 401, health: 200 },
    }, webPageCase("/api/v1/messages", { target: INBOX_PORT, headers: LOGIN })],

    addresses: [{
      name: "writes the client's address into Received",
      async ask(server) {
        const { Received } = await read(server, `message/${await send(server, "Address")}/headers`);
        return /\[(.*?)\]/.exec(Received[0])?.[1];
      },
      is: HOSTNAME,
    }],

    tls: [{
      name: "is demanded, with the mounted certificate",
      async ask(server) {
        await using plain = await SmtpClient.connect(`smtp://${HOSTNAME}:${server.port()}`);
        return {
          without: parseInt(await plain.say(loginLine(PASSWORD))),
          with: await codesOf(server, loginLine(PASSWORD)),
        };
      },
      is: { without: 530, with: [235] },
    }],

    log: [readyLineCase(/\[smtpd\] starting on/), {
      name: "has failed logins",
      provoke: (server) => codesOf(server, loginLine("wrong")),
      line: /mail.*a login has failed/,
      is: true,
      except: [LOG_IN_MEMORY],
    }],

    clock: clockCases(async (server) => {
      await send(server, "Time");
      return Date.parse((await read(server, "messages?limit=1")).messages[0].Created);
    }),

    forks: [forkCase({
      add: (server, word) => send(server, `word-${word}`),
      async list(server) {
        const messages: { Subject: string }[] = (await read(server, "messages")).messages;
        return messages.flatMap(({ Subject }) => Subject.split("word-").slice(1));
      },
      setting: { ask: tryThreeRecipients, is: [250, 250, 452] },
    })],
  },
};
