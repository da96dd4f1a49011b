import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { serverOf } from "../../compose/_test_project.ts";
import { ComposeError } from "../../compose_file/compose_error.ts";

ifAllowed.test("each image has its ports, which its options can move", async () => {
  const cases: [keys: string, smtp: number, inbox: number][] = [
    ["image: axllent/mailpit", 1025, 8025],
    ["image: axllent/mailpit, command: -s :25, environment: [MP_UI_BIND_ADDR=0.0.0.0:80]", 25, 80],
    ["image: mailhog/mailhog, command: -smtp-bind-addr=0.0.0.0:25", 25, 8025],
    ["image: maildev/maildev", 1025, 1080],
    ["image: 'maildev/maildev:1.1.0'", 25, 80],
    ["image: djfarrelly/maildev, command: bin/maildev -w 81 --smtp 26", 26, 81],
    ["image: sj26/mailcatcher, command: --ip 0.0.0.0 --http-port 80", 1025, 80],
    ["image: rnwood/smtp4dev", 25, 80],
    [
      "image: rnwood/smtp4dev, command: --smtpport=26, environment: ['SERVEROPTIONS__URLS=http://*:81']",
      26,
      81,
    ],
    ["image: inbucket/inbucket", 2500, 9000],
    ["image: inbucket/inbucket, environment: [INBUCKET_SMTP_ADDR=0.0.0.0:25]", 25, 9000],
  ];
  for (const [keys, mail, inbox] of cases) {
    assertEquals((await serverOf(keys)).targets, { mail, inbox }, keys);
  }
});

ifAllowed.test("an image's options become settings, and the harmless ones are named", async () => {
  const mailpit = await serverOf(`image: axllent/mailpit, volumes: [./d:/data], environment: [
    MP_MAX_MESSAGES=5000, MP_MAX_AGE=2h, MP_DATABASE=/data/mailpit.db, "MP_SMTP_AUTH=a:b c:d",
    MP_SMTP_AUTH_ALLOW_INSECURE=1, "MP_SMTP_TLS_CERT=sans:localhost",
    "MP_SMTP_TLS_KEY=sans:localhost", MP_SMTP_RELAY_ALL=false, MP_VERBOSE=1]`);
  assertEquals(mailpit.settings, {
    users: { a: "b", c: "d" },
    encryption: "optional",
    limits: { maxMessages: 5_000, maxRecipients: 100, maxAgeMs: 7_200_000 },
  });
  assertEquals([mailpit.storage.type, mailpit.unused], ["bind", [
    "MP_SMTP_RELAY_ALL",
    "MP_VERBOSE",
  ]]);

  const settingOf = async (keys: string, name: string) => (await serverOf(keys)).settings[name];
  assertEquals(await settingOf("image: axllent/mailpit", "hiddenExtensions"), ["AUTH"]);
  for (
    const image of [
      "mailhog/mailhog",
      "maildev/maildev",
      "sj26/mailcatcher",
      "rnwood/smtp4dev",
      "inbucket/inbucket",
    ]
  ) {
    assertEquals(await settingOf(`image: ${image}`, "api"), image.split("/")[1]);
  }
  assertEquals(
    await settingOf(
      "image: inbucket/inbucket, environment: [INBUCKET_STORAGE_RETENTIONPERIOD=0]",
      "limits",
    ),
    { maxRecipients: 200, maxMessageBytes: 10_240_000 },
  );
  assertEquals(
    await settingOf("image: maildev/maildev, command: --web-user a --web-pass b", "inboxUsers"),
    { a: "b" },
  );
});

ifAllowed.test("an option that would send mail on, or that clients would miss, stops the start", async () => {
  const cases = [
    [
      "axllent/mailpit, environment: [MP_SMTP_RELAY_HOST=a]",
      "MP_SMTP_RELAY_HOST, which would send",
    ],
    [
      "axllent/mailpit, command: --smtp-forward-config /f",
      "--smtp-forward-config, which would send",
    ],
    ["mailhog/mailhog, environment: [MH_OUTGOING_SMTP=/f]", "MH_OUTGOING_SMTP, which would send"],
    ["rnwood/smtp4dev, environment: [RelayOptions__SmtpServer=a]", "SmtpServer, which would send"],
    ["rnwood/smtp4dev, environment: [ServerOptions__Mailboxes__0=a]", "Mailboxes__0 is not"],
    ["inbucket/inbucket, environment: [INBUCKET_MAILBOXNAMING=full]", "NAMING=full is not"],
    ["maildev/maildev, command: --auto-relay", "--auto-relay, which would send"],
    ["axllent/mailpit, command: --smtp-auth-accept-any", "a login needs TLS or MP_SMTP_AUTH_ALLOW"],
    ["axllent/mailpit, environment: [MP_WEBROOT=/mail]", "MP_WEBROOT=/mail is not supported"],
    ["axllent/mailpit, environment: [MP_MAX_MESSAGES=many]", "MP_MAX_MESSAGES needs a number"],
    ["axllent/mailpit, environment: ['MP_UI_AUTH=a:$$2y$$10$$x']", "a hashed password in ui-auth"],
  ];
  for (const [keys, message] of cases) {
    await assertRejects(() => serverOf(`image: ${keys}`), ComposeError, message);
  }
});

ifAllowed.test("a published port for IMAP or POP3 gets a note, and is not called harmless", async () => {
  const cases: [keys: string, protocol: string][] = [
    ["image: rnwood/smtp4dev, ports: ['7000:143']", "IMAP"],
    ["image: rnwood/smtp4dev, ports: ['7000:110']", "POP3"],
    ["image: rnwood/smtp4dev, command: --imapport=9, ports: ['7000:9']", "IMAP"],
    ["image: inbucket/inbucket, ports: ['7000:1100']", "POP3"],
  ];
  for (const [keys, protocol] of cases) {
    const { notes, unused } = await serverOf(keys);
    assertEquals([notes.at(-1), unused], [
      `port 7000 is for ${protocol}, which groundwork lacks`,
      [],
    ]);
  }
});

ifAllowed.test("Inbucket starts with a cap on its mailboxes, unless tests would meet it", async () => {
  const start = (cap: number) =>
    serverOf(`image: inbucket/inbucket, environment: [INBUCKET_STORAGE_MAILBOXMSGCAP=${cap}]`);
  assertEquals((await start(300)).unused, ["INBUCKET_STORAGE_MAILBOXMSGCAP"]);
  await assertRejects(() => start(2), Error, "MAILBOXMSGCAP=2 is not supported");
});
