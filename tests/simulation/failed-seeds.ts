/**
 * Seeds that have failed once, with what was wrong then. A seed means another run when the
 * generators draw otherwise, so each bug has a scenario test of its own as well; these are run
 * again because they cost nothing.
 */
export const FAILED_SEEDS: readonly number[] = [
  // Two logs: a standby, or an empty master at an empty broker, bootstrapped one beside the one there was.
  4, 8, 16, 18, 28, 29, 41, 42, 50, 61, 63, 69, 72, 74, 86, 93, 111, 117, 133, 140, 145, 150, 153, 167, 198,
  // A member with a new store whose join was lost counted no more.
  5, 15, 48,
  // Voters that could be elected waited behind a candidate that could not; a leader that could not commit
  // held the lock.
  17, 21, 22, 43, 10798,
  // The broker's alarm outlived its connection (in the simulator).
  108, 217, 324, 333, 846, 1390,
  // The first write was torn behind its first record.
  50056, 90196,
  // Not ready for the head of an epoch that was over.
  10537, 11758,
  // A configuration was stuck: lost stores stayed, a standby left.
  40, 100996,
  // Records that waited for members who had left were followed, with a hole, by those for the next
  // ones.
  60002258, 60003003,
  // A source of the log that had lost what it had named.
  102738,
  // A stale leadership was taken for the present one, a kept prefix for a lost one (in the checkers).
  15154, 210186, 300129,
  // What was fetched and held back was counted for ever when the queue was consumed meanwhile (in
  // the simulator).
  62001683,
  // More stores were lost than a configuration could bear: late acks of lost ones, a configuration that
  // shrank meanwhile (in the ledger).
  65006360, 65012695,
  // A blank node was bound by the epoch that it had adopted from a candidate: 42 again. Removed members were
  // waited for in the end (in the simulator).
  295, 1062, 1282, 1289,
  // A foreign node's earlier acks still counted, and a candidate counted the members of its settings. Both
  // are wild runs: see borders and elections.
  20033, 30213,
  // The check itself: what was still being stored when a node turned to a forced branch was taken
  // for that branch's.
  20013517,
  // A folder that came back brought a configuration back that counted on two lost stores (in the ledger).
  31044247,
  // A lock was forgotten while the word of it was on its way, and its holder believed in it for
  // ever (in the simulator).
  42094558,
  // An operator forced a master that had lost the lock without noticing.
  90856115,
  // A lagging learner stayed ready until the next heartbeat, while the master took it for unready.
  712250047, 712254385,
  // Heartbeats of members that could not receive kept read rounds flowing to them, until the master was blocked.
  12003383,
  // A standby took over among full disks, and knew too little of the commit index to trim.
  20000017, 22004596,
  // Two full nodes that lacked records took turns as candidates, ahead of the full one that had them.
  14014514,
  // The others waited for a successor that could ask but not receive, and then stood at the same time.
  24004581, 14016520,
  // A pre-vote named records that were still being written.
  47001292,
  // Members whose own disks had stalled long before excused the stopped disk of the master.
  471001269,
  // A re-admitted node reported ready by the vote that it had before its removal.
  473002516,
];
