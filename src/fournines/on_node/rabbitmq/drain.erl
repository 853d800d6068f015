%% Take this broker's clients and queue leaders away. rabbitmqctl eval_file evaluates it inside the broker.
%% It does what rabbitmq-upgrade drain does, except that the local replicas keep running: a queue then still
%% survives the loss of another broker, and leaders are handed over instead of being elected anew.
rabbit_maintenance:mark_as_being_drained(),
Others = rabbit_maintenance:primary_replica_transfer_candidate_nodes(),
HandOver = fun() ->
    Led = rabbit_amqqueue:list_local_leaders(),
    lists:foreach(
        fun({Number, Queue}) ->
            Replicas = maps:get(nodes, amqqueue:get_type_state(Queue)),
            case [Node || Node <- Replicas, lists:member(Node, Others)] of
                [] -> ok;
                Nodes -> catch rabbit_quorum_queue:transfer_leadership(
                                   Queue, lists:nth(1 + Number rem length(Nodes), Nodes))
            end
        end, lists:zip(lists:seq(1, length(Led)), Led))
end,
HandOver(),
rabbit_maintenance:suspend_all_client_listeners(),
rabbit_maintenance:close_all_client_connections(),
%% A queue that a client has declared meanwhile has its leader here. A declaration may still be in progress.
lists:foreach(fun(PauseMs) -> timer:sleep(PauseMs), HandOver() end, [500, 2000]).
