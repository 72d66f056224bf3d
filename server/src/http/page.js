// Asks its node every second how the migration stands, and shows what has changed.
"use strict";
(() => {
  const INTERVAL = 1000;
  const EVENTS_MAX = 100;
  const byId = (id) => document.getElementById(id);
  const say = (id, text) => { if (byId(id).textContent !== text) byId(id).textContent = text; };

  // Text goes in as text alone, so that no name can become markup.
  function element(name, className, ...children) {
    const made = document.createElement(name);
    if (className) made.className = className;
    made.append(...children);
    return made;
  }

  // Headline, tone and step of each phase that the log can be in.
  const phases = {
    None: ["This cluster is not being migrated", "", -1],
    PreMigration: ["The brokers get ready", "warn", 0],
    Migration: ["Both stores hold every change", "good", 1],
    PostMigration: ["The cluster has left ZooKeeper", "good", 4],
    GoingBack: ["The cluster goes back to ZooKeeper", "warn", -1],
    GoneBack: ["The cluster is back with ZooKeeper", "good", -1],
  };

  function phaseOf({ state, brokersInZookeeperMode, obstacles, logEnd, zookeeperEnd }) {
    if (state !== "Migration") return phases[state];
    if (zookeeperEnd === undefined) return ["Both stores are being brought in step", "warn", 1];
    if (brokersInZookeeperMode.length === 0) return ["Every broker runs in KRaft mode", "good", 2];
    return phases.Migration;
  }

  function brokersOf(migration) {
    const untold = new Set(migration.brokersNotToldYet);
    const zookeeper = migration.brokersInZookeeperMode.map((id) => [id, untold.has(id) ? "untold" : "zookeeper"]);
    const kraft = migration.brokersInKraftMode.map((id) => [id, "kraft"]);
    return [...zookeeper, ...kraft].sort(([a], [b]) => a - b);
  }

  function lastClean({ cleanSecondsAgo: seconds, unequal }) {
    if (seconds === undefined) return "never";
    const [count, unit] = seconds < 60 ? [seconds, "s"] : seconds < 3600 ? [seconds / 60, "min"] : [seconds / 3600, "h"];
    return `${Math.floor(count)} ${unit} ago${unequal ? ", and not since" : ""}`;
  }

  const modes = { zookeeper: "ZooKeeper mode", untold: "ZooKeeper mode, not told everything yet", kraft: "KRaft mode" };

  // Answers that no longer change, by phase and question.
  const finalAnswers = {
    PostMigration: { finalize: "Done: the migration is finalized", rollback: "No:" },
    GoingBack: { finalize: "No:", rollback: "In progress:" },
    GoneBack: { finalize: "No:", rollback: "Done: the migration is rolled back" },
  };

  function showQuestion(id, { state, obstacles, next = [] }) {
    const [answer, list] = byId(id).querySelectorAll(".answer, ul");
    answer.textContent = finalAnswers[state]?.[id] ?? (obstacles.length === 0 ? "Yes" : "Not yet:");
    list.replaceChildren(...[...obstacles, ...next].map((text) => element("li", "", text)));
  }

  const known = new Map();
  // Notes what is another than it was when last looked at.
  function note(subject, words) {
    const before = known.get(subject);
    known.set(subject, words);
    if (before === undefined || before === words) return;
    const time = element("time", "", new Date().toLocaleTimeString());
    byId("events").prepend(element("li", "", time, element("span", "", `${subject}: ${words}`)));
    while (byId("events").children.length > EVENTS_MAX) byId("events").lastChild.remove();
  }

  function showMigration({ finalize, rollback }) {
    const [headline, tone, step] = phaseOf(finalize);
    say("headline", headline);
    document.body.className = tone;
    [...byId("steps").children].forEach((item, at) => {
      item.className = at < step ? "done" : at === step ? "now" : "";
    });
    const brokers = brokersOf(finalize);
    byId("brokers").replaceChildren(
      ...brokers.map(([id, mode]) => element("li", mode, `${id} `, element("span", "", modes[mode]))),
    );
    say("log", finalize.logEnd.toLocaleString("en"));
    const behind = finalize.logEnd - finalize.zookeeperEnd;
    const end = finalize.zookeeperEnd?.toLocaleString("en");
    say("zookeeper", end === undefined ? "nobody writes it" : behind > 0 ? `${end}, ${behind} behind` : `${end}, all of it`);
    say("clean", lastClean(finalize));
    showQuestion("finalize", finalize);
    showQuestion("rollback", rollback);
    note("Migration", headline);
    for (const [id, mode] of brokers) note(`Broker ${id}`, modes[mode]);
  }

  function show(status) {
    say("from", `Node ${status.node}, epoch ${status.epoch}`);
    document.querySelector("main").hidden = !status.finalize || status.finalize.state === "None";
    if (status.finalize) {
      say("next", "");
      showMigration(status);
      return;
    }
    document.body.className = "";
    const leader = status.leader;
    say("headline", leader === null ? "No node leads the quorum" : `Node ${leader} leads the quorum`);
    say("next", leader === null ? "The nodes choose one as soon as most of them run." : "Its page shows how the migration stands.");
  }

  async function look() {
    try {
      const answer = await fetch("status", { cache: "no-store" });
      if (!answer.ok) throw new Error(answer.statusText);
      show(await answer.json());
    } catch {
      document.body.className = "bad";
      say("next", "The node does not answer: what is shown is old.");
    }
    setTimeout(look, INTERVAL);
  }
  look();
})();
