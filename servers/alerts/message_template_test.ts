import { assertEquals } from "@std/assert";
import { Settings } from "../common/yaml/settings.ts";
import { readTemplates } from "./_message_template.ts";
import { loadRouting } from "./routing.ts";
import { Template } from "./template.ts";

const ALERT = {
  labels: ["alertname", "A", "team", "R&D"],
  annotations: [],
  isResolved: true,
  startMs: Date.parse("2024-03-10T08:00:00.123Z"),
  endMs: Date.parse("2024-03-10T09:31:05.5Z"),
  generatorUrl: "",
};

function assertRenders(cases: Record<string, string>, notice = ALERT): void {
  const compile = readTemplates(new Settings({}, undefined, { name: "", folder: "" }));
  const message = {
    notices: [notice],
    timeMs: Date.parse("2024-03-10T10:00:00Z"),
    externalUrl: "",
  };
  for (const [action, expected] of Object.entries(cases)) {
    assertEquals(compile(`{{ range .Alerts }}{{ ${action} }}{{ end }}`)(message), expected, action);
  }
}

Deno.test("Times and labels render as in Alertmanager 0.25", () => {
  assertRenders({
    ".StartsAt": "2024-03-10 08:00:00.123 +0000 UTC",
    '(.StartsAt.Add 28800e9).Format "15:04"': "16:00",
    ".StartsAt.UnixMilli": "1710057600123",
    ".EndsAt.Sub .StartsAt": "1h31m5.377s",
    "(.EndsAt.Sub .StartsAt).Round 1e9": "1h31m5s",
    ".EndsAt.Truncate 3600e9": "2024-03-10 09:00:00 +0000 UTC",
    ".EndsAt.After .StartsAt": "true",
    ".StartsAt.AddDate 0 1 22": "2024-05-02 08:00:00.123 +0000 UTC",
    'printf "%v %02d %v" .StartsAt.Month .StartsAt.Month (eq .StartsAt.Weekday 0)': "March 03 true",
    '.StartsAt.Format "Month 002 .000000 Z07:00"': "Month 070 .123000 Z",
    ".Labels.SortedPairs": "[{alertname A} {team R&D}]",
    'title "it\'s API-server"': "It's Api-Server",
  });
  assertRenders(
    { ".EndsAt": "0001-01-01 00:00:00 +0000 UTC", ".EndsAt.IsZero": "true" },
    { ...ALERT, isResolved: false },
  );
});

Deno.test("Templates have the functions of later versions of Alertmanager", () => {
  assertRenders({
    '.StartsAt | tz "Europe/Berlin"': "2024-03-10 09:00:00.123 +0100 CET",
    '.StartsAt | tz "America/New_York" | date "15:04 MST"': "04:00 EDT",
    '.StartsAt | tz "Asia/Kathmandu" | date "MST Z07:00"': "+0545 +05:45",
    ".StartsAt | since | humanizeDuration": "1h 59m 59s",
    "now.Hour": "10",
    'toDate "2006-01-02" "2024-02-29"': "2024-02-29 00:00:00 +0000 UTC",
    'urlUnescape "a+%3E+%C3%A9"': "a > é",
    '"??>" | base64encode': "Pz8-",
    'base64decode "Pz8-"': "??>",
    '.Labels.Names.Join ","': "alertname,team",
    'dict "b" (append (list 1) .StartsAt) "a" .Labels.team | toJson':
      '{"a":"R\\u0026D","b":[1,"2024-03-10T08:00:00.123Z"]}',
  });
});

Deno.test("`check()` tells a template that cannot work from one that needs other values", () => {
  const texts = ["{{ .Alerts.Fired }}", "{{ slice .CommonLabels.id 0 8 }}", "{{ .Status }}"];
  const slack_configs = texts.map((text) => ({ api_url: "http://127.0.0.1:1", text }));
  const { receivers } = loadRouting({
    route: { receiver: "a" },
    receivers: [{ name: "a", slack_configs }],
  }, []);
  const faults = [
    ...receivers.get("a")!.flatMap((integration) => integration.check()),
    ...new Template("{{ $value.Sum }}").check("rule"),
    ...new Template("{{ humanize $labels.size }}").check("rule"),
    ...new Template('{{ query "up" | first | value }}').check("rule"),
  ];
  assertEquals(faults.map(({ place, isCertain }) => [place.split(":")[0], isCertain]), [
    ["a/slack[0]", true],
    ["a/slack[1]", false],
    ["rule", true],
    ["rule", false],
  ]);
});
