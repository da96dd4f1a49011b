/** The parts of `servers/mail` that other units of the package use. Users cannot import this file. */
export { LongText } from "./_long_text.ts";
export { dataUrlOf, formatAddresses, type Mail, type MailHeader } from "./_mail.ts";
export { compileSearch } from "./_mailpit_search.ts";
export { contentResponse, fileResponse, HTML, PLAIN_TEXT } from "./_responses.ts";
export type { MailSnapshot, MailStore } from "./_store.ts";
export { HEALTH_PATHS, Inbox } from "./inbox.ts";
export { listenForMail } from "./server.ts";
