%% Make confirmed declarations, such as a new queue, survive a power loss. Erlang evaluates this when the
%% active-passive broker boots.
%% Mnesia logs the transaction, and another process logs the commit record a moment later. RabbitMQ's
%% mnesia_sync syncs whatever is logged at that point. Without the commit record, Mnesia rolls the transaction
%% back at the next start, and the queue's messages are lost. This hook makes mnesia_sync wait for pending
%% commit records first.
Committed =
    fun (State, {in, {'$gen_call', _, sync}}, _) -> mnesia_recover:sync(), State;
        (State, _, _) -> State
    end,
Attend =
    fun Attend() ->
            case whereis(mnesia_sync) of
                undefined -> timer:sleep(20);
                Process ->
                    Alive = monitor(process, Process),
                    catch sys:install(Process, {Committed, none}, infinity),
                    receive {'DOWN', Alive, process, _, _} -> started_again end
            end,
            Attend()
    end,
spawn(Attend).
