/** The parts of the client that other units of the package use. Users cannot import this file. */
export { type NewTopic, TopicAdmin, type TopicLayout } from "./_topic_admin.ts";
