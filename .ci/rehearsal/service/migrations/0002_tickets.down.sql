-- loses: table tickets
DROP VIEW "open_tickets";

DROP TABLE "tickets";
