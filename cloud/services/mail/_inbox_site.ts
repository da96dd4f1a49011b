/** The inbox on the service's own port, where there is no console around it. */
import type { MailStore } from "../../../servers/mail/internal.ts";
import { App, type Handler, TemplateSet } from "../../../web/mod.ts";
import { CONTENT_POLICY, CONTENT_TYPES } from "../../console/assets.ts";
import { ICON } from "../../console/layout.ts";
import { assetUrl, pageRoutes } from "../../stack/mounting.ts";
import { STYLE } from "../../console/style.ts";
import { mountInbox } from "./page.ts";

const LAYOUT = `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Mail · groundwork</title>
<link rel="icon" href="{{.icon}}" type="image/svg+xml">
{{- range .styles}}
<link rel="stylesheet" href="{{.}}">
{{- end}}
{{- range .scripts}}
<script type="module" src="{{.}}"></script>
{{- end}}
</head>
<body><main>{{template "inbox" .data}}</main></body>
</html>
`;

function createApp(store: MailStore): App {
  const app = new App();
  const templates = new TemplateSet().add("layout", LAYOUT);
  const asset = (name: string, text: string): string => {
    const url = assetUrl(name, text);
    app.get(url, (c) => c.body(text, 200, { "content-type": CONTENT_TYPES[name.split(".")[1]!]! }));
    return url;
  };

  const icon = asset("icon.svg", ICON);
  const style = asset("site.css", `${STYLE}\nbody { display: block; }`);
  mountInbox({
    ...pageRoutes(app, "/"),
    asset,
    template: (text) => void templates.add("inbox", text),
    render(c, data, { styles = [], scripts } = {}) {
      const html = templates.render("layout", { icon, styles: [style, ...styles], scripts, data });
      return c.html(html, 200, {
        "content-security-policy": CONTENT_POLICY,
        "cache-control": "no-cache",
      });
    },
  }, () => store);
  return app;
}

/** Returns the handler of the inbox. It is put together at its first use, which most tests never make. */
export function inboxSite(store: MailStore): Handler {
  let app: App | undefined;
  return (request, info) => (app ??= createApp(store)).fetch(request, info);
}
