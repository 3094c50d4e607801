/** The console's page on a scripted source, which the test reaches as `scripted`. */
import { startConsole } from '#console/page/start-console';
import { ScriptedSource } from './scripted-source';

const root = document.getElementById('console');
const source = new ScriptedSource();
Object.assign(globalThis, { scripted: source });
if (root !== null) startConsole({ root, source });
