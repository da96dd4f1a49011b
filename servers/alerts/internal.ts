/** The notifier and the templates of alerts, as the time-series database and the log store share them. */
export { queryLink } from "./_template_functions.ts";
export { ALERTMANAGER_PATH, respondAsAlertmanager } from "./api.ts";
export type { Notice } from "./notice.ts";
export { type Destination, destinationOf, Notifier } from "./notifier.ts";
export { loadRouting, type Routing } from "./routing.ts";
export { Template } from "./template.ts";
