%% Channels are told who leads a quorum queue now. Evaluated by Erlang as a broker of a cluster boots. A new leader tells
%% the channels that have published to its queue. One whose first message came while there was none is unknown to it, keeps
%% asking the lost one, and nacks every message until that broker is back (rabbitmq-server pull request 9221; 3.10 has
%% no fix). So when a queue's record names another leader, this broker's channels that use it get the same word from us.
%% A channel may be waiting for the lost broker and answer late: each has a process of its own, which looks the leader up then.
Tell =
    fun (Channel, Moved) ->
            Used = (catch gen_server2:call(Channel, list_queue_states, infinity)),
            [gen_server2:cast(Channel, {queue_event, Name, {amqqueue:get_pid(Queue), {machine, leader_change}}})
             || is_list(Used), Name <- Used, is_map_key(Name, Moved), {ok, Queue} <- [rabbit_amqqueue:lookup(Name)],
                amqqueue:get_type(Queue) =:= rabbit_quorum_queue]
    end,
%% A lost broker has led many queues: what moves within 100 ms is told at once.
Listen =
    fun Listen(Moved) ->
            receive
                {mnesia_table_event, {write, rabbit_queue, New, [Old], _}} ->
                    case amqqueue:get_pid(New) =:= amqqueue:get_pid(Old) of
                        true -> Listen(Moved);
                        false ->
                            map_size(Moved) =:= 0 andalso erlang:send_after(100, self(), tell),
                            Listen(Moved#{amqqueue:get_name(New) => true})
                    end;
                tell ->
                    [spawn(fun () -> Tell(Channel, Moved) end) || Channel <- rabbit_channel:list_local()],
                    Listen(#{});
                {'DOWN', _, process, _, _} -> mnesia_has_stopped;
                _ -> Listen(Moved)
            end
    end,
Subscribe =
    fun () ->
            monitor(process, mnesia_subscr),
            {ok, _} = mnesia:subscribe({table, rabbit_queue, detailed}),
            Listen(#{})
    end,
%% A minority stops Mnesia and starts it again. A broker that boots may be asked nothing but its state, see status.erl.
Attend =
    fun Attend() ->
            case catch rabbit_boot_state:get() of
                ready -> {_, Alive} = spawn_monitor(Subscribe), receive {'DOWN', Alive, process, _, _} -> ended end;
                _ -> not_yet
            end,
            timer:sleep(500),
            Attend()
    end,
case init:get_argument(boot) of
    {ok, [["start_sasl"]]} -> spawn(Attend);
    _ -> not_the_broker
end.
