// @ts-nocheck: tests need no type annotations
/** Unit tests of rules that must pass here and in promtool 2.42. */

const each = (call, values) => values.map((value) => `{{ ${call} ${value} }}`).join(" ");

/** Templates with their results, for the sample `load{host="db1.example.com:9100"} 1234.5678`. */
export const TEMPLATES = [
  ["{{ $labels.host }}|{{ .Labels.none }}|{{ $value }}", "db1.example.com:9100||1234.5678"],
  ["{{ $labels }} {{ len $labels }}", "map[__name__:load host:db1.example.com:9100] 2"],
  ["{{ $externalLabels.site }} {{ $externalURL }}", "eu http://metrics.test/p"],
  ["a  {{- /* none */ -}}\n b {{- 3 -}} c {{-3}}", "ab3c -3"],
  ["{{ 1e6 }} {{ 1000000 }} {{ 0x10 }} {{ 'a' }} {{ `}}\\n` }}", "1e+06 1000000 16 97 }}\\n"],
  ['{{ if gt $value 2000.0 }}a{{ else if eq .Labels.none "x" "" }}b{{ else }}c{{ end }}', "b"],
  ["{{ range $k, $v := $labels }}{{ $k }}={{ len . }};{{ end }}", "__name__=4;host=20;"],
  ["{{ $a := 1 }}{{ with $labels.none }}x{{ else }}{{ $a = 2 }}{{ end }}{{ $a }}", "2"],
  ['{{ or $labels.none "none" }} {{ and 0 (first (query "none")) }} {{ not "" }}', "none 0 true"],
  ['{{ define "t" }}<{{ .arg1 }}>{{ end }}{{ template "t" (args 1 "b") }}', "<b>"],
  ['{{ query "load * 2" | first | value }} {{ (first (query "2")).Value }}', "2469.1356 2"],
  [
    '{{ range query "disk" | sortByLabel "name" }}{{ if eq .Value 2.0 }}{{ continue }}{{ end }}' +
    '{{ label "name" . }}{{ if eq .Value 1.0 }}{{ break }}{{ end }}{{ else }}none{{ end }}',
    "ac",
  ],
  ['{{ slice $labels.host 0 3 }} {{ index $labels "host" | stripPort }}', "db1 db1.example.com"],
  [each("stripDomain", ["$labels.host", '"10.0.0.1:80"']), "db1:9100 10.0.0.1:80"],
  ['{{ reReplaceAll "(\\\\d+)$" "<$1>" $labels.host | toUpper }}', "DB1.EXAMPLE.COM:<9100>"],
  ['{{ match "^db" $labels.host }} {{ title "disk is full" }}', "true Disk Is Full"],
  [
    '{{ print 1 2 "a" 3 }} {{ html "<a\'>" }} {{ urlquery "a b&(c)" }}',
    "1 2a3 &lt;a&#39;&gt; a+b%26%28c%29",
  ],
  ['{{ $value | printf "%.2f" }} {{ printf "%.0f %.0f %.1f" 0.5 2.5 0.25 }}', "1234.57 0 2 0.2"],
  ['{{ printf "%08.2f|%-6s|%+d|%x|%q|%%" -1.5 "ab" 3 255 "a" }}', '-0001.50|ab    |+3|ff|"a"|%'],
  [
    '{{ printf "%e %.3g %.3g %g %v" 1234.5 9999.0 0.00001234 1e21 2.0 }}',
    "1.234500e+03 1e+04 1.23e-05 1e+21 2",
  ],
  [
    '{{ printf "%d %s" 1.5 }} {{ printf "%s" "a" 1 }}',
    "%!d(float64=1.5) %!s(MISSING) a%!(EXTRA int=1)",
  ],
  [
    each("humanize", [0, "$value", 0.00012, -1e27, '"1e3"', '"NaN"']),
    "0 1.235k 120u -1000Y 1k NaN",
  ],
  [each("humanize1024", [0.5, 1000, 1536, 1073741824]), "0.5 1000 1.5ki 1Gi"],
  [
    each("humanizeDuration", [0, 0.0123, 59.99, 61, -3600, 90061.5]),
    "0s 12.3ms 59.99s 1m 1s -1h 0m 0s 1d 1h 1m 1s",
  ],
  [each("humanizePercentage", [0.12345, 1, '"+Inf"']), "12.35% 100% +Inf%"],
  ["{{ humanizeTimestamp 1700000000.5 }}", "2023-11-14 22:13:20.5 +0000 UTC"],
  [
    '{{ (toTime 1700000000).Format "Mon 2 Jan 2006, 3:04:05.000 PM Z07:00" }}',
    "Tue 14 Nov 2023, 10:13:20.000 PM Z",
  ],
  ['{{ parseDuration "1h30m" }} {{ graphLink "a > 1" }}', "5400 /graph?g0.expr=a+%3E+1&g0.tab=0"],
];

const byIndex = (column) => Object.fromEntries(TEMPLATES.map((row, i) => [`t${i}`, row[column]]));

const RULES = `
groups:
  - name: alerts
    rules:
      - alert: Down
        expr: up == 0
        for: 3m
        keep_firing_for: 2m
        labels: { severity: '{{ if eq $labels.job "db" }}page{{ else }}mail{{ end }}' }
        annotations: { summary: "{{ $labels.job }} is down" }
      - alert: Errors
        expr: job:errors:rate5m > 0.1
      - alert: Texts
        expr: load
        annotations: ${JSON.stringify(byIndex(0))}
  - name: records
    rules:
      - record: job:errors:rate5m
        expr: sum by (job) (rate(errors_total[5m]))
        labels: { version: 1.0 }
      - record: down
        expr: up == 0
`;

const TESTS = `
rule_files: [rules.yml]
evaluation_interval: 1m
group_eval_order: [records, alerts]
tests:
  - name: outage
    interval: 1m
    input_series:
      - { series: 'up{job="db"}', values: 1 0x4 1x5 }
      - { series: 'up{job="web"}', values: 0 _ _ stale 0x6 }
    alert_rule_test:
      - { eval_time: 3m59s, alertname: Down }
      - eval_time: 4m
        alertname: Down
        exp_alerts:
          - &db
            exp_labels: { job: db, severity: page }
            exp_annotations: { summary: db is down }
      - eval_time: 7m
        alertname: Down
        exp_alerts:
          - &web
            exp_labels: { job: web, severity: mail }
            exp_annotations: { summary: web is down }
          - <<: *db
      - { eval_time: 8m, alertname: Down, exp_alerts: [*web] }
    promql_expr_test:
      - expr: ALERTS{job="web"}
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="Down",alertstate="pending",job="web",severity="mail"}'
            value: 1
      - expr: sum(ALERTS_FOR_STATE)
        eval_time: 7m
        exp_samples: [{ labels: "{}", value: 300 }]
      - { expr: down, eval_time: 6m, exp_samples: [{ labels: 'down{job="web"}', value: 0 }] }
      - { expr: 1 / 0, exp_samples: [{ labels: "{}", value: .inf }] }
  - name: errors
    interval: 30s
    input_series: [{ series: 'errors_total{job="api"}', values: 0x10 60+60x10 }]
    alert_rule_test:
      - { eval_time: 5m, alertname: Errors }
      - { eval_time: 6m, alertname: Errors, exp_alerts: [exp_labels: { job: api, version: 1.0 }] }
  - name: texts
    interval: 1m
    external_labels: { site: eu }
    external_url: http://metrics.test/p
    input_series:
      - { series: 'load{host="db1.example.com:9100"}', values: 1234.5678 }
      - { series: 'disk{name="a",by="4"}', values: 3 }
      - { series: 'disk{name="b",by="3"}', values: 2 }
      - { series: 'disk{name="c",by="2"}', values: 1 }
      - { series: 'disk{name="d",by="1"}', values: 0 }
    alert_rule_test:
      - alertname: Texts
        exp_alerts:
          - exp_labels: { host: "db1.example.com:9100" }
            exp_annotations: ${JSON.stringify(byIndex(1))}
`;

/** Edits of the two files, each of which must make the tests fail, with our reason. */
export const MISTAKES = [
  ["for: 3m", "for: 4m", "outage: alert Down at 4m:\n  expected: {alertname="],
  ["keep_firing_for: 2m", "keep_firing_for: 1m", "alert Down at 7m"],
  ["value: 300", "value: 301", "expected: {} 301\n  got:      {} 300"],
  ["[records, alerts]", "[alerts, records]", "errors: alert Errors at 6m"],
  ["expr: load", `expr: '{__name__=~"disk"}'\n        labels: { name: x, by: x }`, "same labelset"],
  ['is down" }', 'is {{ down }}" }', 'annotations.summary: function "down" not defined'],
  ["expr: up == 0", "expr: up ==", "groups[0].rules[0].expr: 1:6: parse error"],
  ["exp_samples: [{", "exp_sample: [{", 'Did you mean "exp_samples"?'],
];

export function writeCase(folder, from = "", to = "") {
  Deno.writeTextFileSync(`${folder}/rules.yml`, RULES.replace(from, to));
  Deno.writeTextFileSync(`${folder}/test.yml`, TESTS.replace(from, to));
  return `${folder}/test.yml`;
}
