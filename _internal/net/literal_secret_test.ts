import { assert, assertThrows } from "@std/assert";
import { refuseLiteralSecret, refuseLiteralSecrets } from "./literal_secret.ts";

/** The password `s3cret` as other programs write it. */
const LOOKALIKES: Record<string, string> = {
  "htpasswd -B": "$2y$05$eWJQoZaX8DvzjoP0hF9Wr.nXnBhDWNxbjhKs8laKQYUJs0QExn0CC",
  "htpasswd -m": "$apr1$bXdx5sYy$O5/avPTZc.rsM4wvWQrIN.",
  "htpasswd -s": "{SHA}/vNB+F2HQ559kaLUZbmHHvZrXpg=",
  "htpasswd -2": "$5$Vy0gYYfa.xct6JbV$PMdyEek1nOPbX7Gvmw1IPfcLMeR7v/Ohy6fY42h4UN.",
  "htpasswd -5":
    "$6$RJqI/iH80ZsJVx11$zplTjEBcHvRIxRoL3SovCn5lFVCoYcIEfkZvaeNnRgiGaC63uupqCw6POEN5jFDvf8.CtT/rlTV9dYnq8ti2a.",
  "a line of htpasswd": "ada:$2y$05$8QhKbsad3KhlChePWCn1NeRk8QgpDrPTMgvwzyVXyncoltnhdMS1q",
  "caddy hash-password": "$2a$14$RkJsdYSVynJhj334RlaAHeA4prZVX2h8/H6Z7dGZxWz.JaLdwuaqK",
  "Caddy's hash in Base64":
    "JDJhJDE0JFJrSnNkWVNWeW5KaGozMzRSbGFBSGVBNHByWlZYMmg4L0g2WjdkR1p4V3ouSmFMZHd1YXFL",
  "ssh-keygen -l": "SHA256:54B+vmD5zhu72jauFfrHCWUQ3siwZXaNh4IljB0oqPU",
  "ssh-keygen -l -E md5": "MD5:b4:92:55:82:d7:ba:b9:c7:d6:44:e4:67:00:5f:72:ee",
  "sha1sum": "sha1:fef341f85d87439e7d91a2d465b9871ef66b5e98",
  "Redis's ACL": "#1ec1c26b50d5d3c58d9583181af8076655fe00756bf7285940ba3670f99fcba0",
  "PostgreSQL's MD5": "md51970de5ae3d5dc1e1ca423752b12a12c",
  "nginx's plain text": "{PLAIN}s3cret",
  "Caddy's placeholder": "{env.PASSWORD}",
  "a Caddyfile's variable": "{$PASSWORD}",
  "a shell's variable": "${PASSWORD}",
  "a shell's variable without braces": "$ADMIN_PASSWORD",
  "Compose's required variable": "${PASSWORD:?is not set}",
  "a variable of Kubernetes": "$(PASSWORD)",
  "a variable of Windows": "%ADMIN_PASSWORD%",
  "Helm's value": "{{ .Values.password }}",
  "a secret of GitHub Actions": "${{ secrets.PASSWORD }}",
};

Deno.test("`refuseLiteralSecret()` names the setting, and never shows the secret", () => {
  for (const [source, secret] of Object.entries(LOOKALIKES)) {
    const refuse = () => refuseLiteralSecret("the password", secret);
    const error = assertThrows(refuse, TypeError, "the password: it looks like a", source);
    assert(!error.message.includes(secret), source);
  }
});

Deno.test("`refuseLiteralSecret()` passes ordinary passwords and tokens", () => {
  const secrets = [
    "s3cret",
    "$2a$",
    "$ECRET",
    "pa$$word",
    "{a}",
    "sha256",
    "ab".repeat(32),
    undefined,
  ];
  for (const secret of [...secrets, crypto.randomUUID()]) refuseLiteralSecret("It", secret);
});

Deno.test("`refuseLiteralSecrets()` looks into a table of users", () => {
  const options = { password: "a", users: { ada: "{PLAIN}b", bob: "c" } };
  const refuse = () => refuseLiteralSecrets("the server", options);
  assertThrows(refuse, TypeError, '"users.ada" of the server');
});
